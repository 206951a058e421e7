package seafoam.spring;

import java.util.Map;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;

/** The connection settings of the application's pool. Each text is null if it is not set. */
record Pool(
    String url, String user, String password, String schema, Map<String, String> driverProperties) {

  /** Reads {@code spring.datasource.*}, which beans can override. */
  static Pool ofProperties(Binder binder) {
    return new Pool(
        Settings.text(binder, "spring.datasource.url").orElse(null),
        Settings.text(binder, "spring.datasource.username").orElse(null),
        Settings.text(binder, "spring.datasource.password").orElse(null),
        Settings.text(binder, "spring.datasource.hikari.schema").orElse(null),
        binder
            .bind(
                "spring.datasource.hikari.data-source-properties",
                Bindable.mapOf(String.class, String.class))
            .orElse(Map.of()));
  }

  /** Hides the password. */
  @Override
  public String toString() {
    return "Pool";
  }
}
