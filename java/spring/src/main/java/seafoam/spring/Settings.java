package seafoam.spring;

import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName.Form;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.IterableConfigurationPropertySource;
import org.springframework.core.env.Environment;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import seafoam.Config;

/** Turns the properties {@code seafoam.*} into a configuration. The engine checks the values. */
final class Settings {
  private static final ConfigurationPropertyName PREFIX = ConfigurationPropertyName.of("seafoam");

  /** The properties of the starter, and the system properties of the binding. */
  private static final Set<String> NO_KEYS =
      Set.of("enabled", "invalidatecaches", "locktimeout", "library", "cache");

  enum Shape {
    TEXT,
    WORD,
    LIST,
    MAP
  }

  record Key(String name, Shape shape) {
    String property() {
      return "seafoam." + name.replace('_', '-');
    }
  }

  private Settings() {}

  static Config read(Environment environment) {
    var binder = Binder.get(environment);
    var config = new Config();
    // Two applications on one network must not form a cluster by accident.
    text(binder, "spring.application.name").ifPresent(config::clusterName);
    // The engine reports an empty arbiter, which must not hide the environment variable.
    if ("".equals(binder.bind("seafoam.arbiter", String.class).orElse(null))
        && System.getenv("SEAFOAM_ARBITER") == null) {
      config.set("arbiter", "");
    }
    for (var key : Manifest.KEYS) {
      var text = text(binder, key.property());
      if (key.name().equals("arbiter") && usesDataSource(binder)) {
        continue;
      }
      switch (key.shape()) {
        case TEXT -> text.ifPresent(value -> config.set(key.name(), value));
        // YAML reads the log level off as a boolean.
        case WORD -> text.ifPresent(it -> config.set(key.name(), it.equals("false") ? "off" : it));
        case LIST ->
            binder
                .bind(key.property(), Bindable.listOf(String.class))
                .ifBound(items -> config.set(key.name(), String.join(",", items)));
        case MAP -> {
          if (text.isPresent()) {
            config.set(key.name(), text.get());
          } else {
            config.tags(map(binder, key.property()));
          }
        }
      }
    }
    // The engine rejects each of these, and suggests the key that was probably meant.
    unknownKeys(environment).forEach(name -> config.set(name, ""));
    return config;
  }

  static boolean usesDataSource(Binder binder) {
    return text(binder, "seafoam.arbiter").equals(Optional.of("datasource"));
  }

  static Optional<Duration> lockTimeout(Binder binder) {
    return Optional.ofNullable(binder.bind("seafoam.lock-timeout", Duration.class).orElse(null));
  }

  /** Returns whether the arbiter is PostgreSQL, whose URLs have many forms. */
  static boolean usesDatabase(Environment environment) {
    return text(Binder.get(environment), "seafoam.arbiter")
        .filter(arbiter -> !arbiter.equals("in-process") && !arbiter.equals("none"))
        .filter(arbiter -> !arbiter.startsWith("kubernetes"))
        .isPresent();
  }

  static Optional<String> text(Binder binder, String property) {
    return Optional.ofNullable(binder.bind(property, String.class).orElse(null))
        .filter(it -> !it.isEmpty());
  }

  private static Map<String, String> map(Binder binder, String property) {
    return binder.bind(property, Bindable.mapOf(String.class, String.class)).orElse(Map.of());
  }

  /** Leaves out environment variables: platforms define some for a service named seafoam. */
  private static Set<String> unknownKeys(Environment environment) {
    var known = new HashSet<>(NO_KEYS);
    Manifest.KEYS.forEach(key -> known.add(key.name().replace("_", "")));
    var unknown = new HashSet<String>();
    for (var source : ConfigurationPropertySources.get(environment)) {
      if (source instanceof IterableConfigurationPropertySource names
          && !(source.getUnderlyingSource() instanceof SystemEnvironmentPropertySource)) {
        names.stream()
            .filter(PREFIX::isAncestorOf)
            .filter(name -> !known.contains(name.getElement(1, Form.UNIFORM)))
            .forEach(name -> unknown.add(name.getElement(1, Form.DASHED).replace('-', '_')));
      }
    }
    return unknown;
  }
}
