package seafoam.spring;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLEncoder;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;

/** Turns the settings of a pool into a value of the engine's setting {@code arbiter}. */
final class DataSourceUrl {
  /** The properties of pgjdbc that protect a connection. The engine obeys or rejects each one. */
  private static final Pattern PROTECTION =
      Pattern.compile("ssl\\w*|channelBinding|gssEncMode|requireAuth|socketFactory");

  private static final Pattern HOSTS = Pattern.compile("postgresql://([\\w.:,\\[\\]-]+)/");
  private static final Pattern SCHEMA_PARAMETER =
      Pattern.compile("[?&]((?:schema|currentSchema|search_path|user)=[^&]*)");

  private static final String NO_POSTGRESQL =
      "seafoam.arbiter=datasource needs a DataSource for PostgreSQL, or a spring.datasource.url"
          + " that begins with jdbc:postgresql://";

  private DataSourceUrl() {}

  static boolean isPlain(String url) {
    return url != null && url.startsWith("jdbc:postgresql://");
  }

  /** Returns whether the properties neither have this schema, nor choose one for seafoam alone. */
  static boolean ignoresSchema(Pool declared, String schema) {
    if (schema == null || schema.equals(declared.schema())) {
      return false;
    }
    var parameters =
        SCHEMA_PARAMETER.matcher(declared.url()).results().map(found -> found.group(1));
    return parameters.noneMatch(
        text -> text.startsWith("schema=") || text.equals("currentSchema=" + schema));
  }

  /** Returns what the engine needs if JDBC connects: the schema, and the hosts for their route. */
  static String location(Pool pool) {
    if (pool.url() != null && !pool.url().contains("postg")) {
      throw new IllegalStateException(NO_POSTGRESQL);
    }
    var original = pool.url() == null ? "" : pool.url();
    var hosts = HOSTS.matcher(original);
    var url = new StringBuilder("jdbc:postgresql://");
    url.append(hosts.find() ? hosts.group(1) : "localhost").append("/datasource");
    SCHEMA_PARAMETER.matcher(original).results().forEach(found -> append(url, found.group(1)));
    append(url, "schema", pool.schema());
    append(url, "user", pool.user());
    return url.toString();
  }

  /** Returns the URL for the engine's own client. */
  static String withLogin(Pool declared) {
    if (!isPlain(declared.url())) {
      throw new IllegalStateException(NO_POSTGRESQL);
    }
    var url = new StringBuilder(declared.url());
    append(url, "password", declared.password());
    append(url, "schema", declared.schema());
    append(url, "user", declared.user());
    protections(declared).forEach((name, value) -> append(url, name, value));
    return url.toString();
  }

  /** Leaves out the parameters of the URL, which take precedence in pgjdbc. */
  private static Map<String, String> protections(Pool pool) {
    var url = pool.url();
    var found = new TreeMap<>(pool.driverProperties());
    found.keySet().removeIf(PROTECTION.asMatchPredicate().negate());
    found.keySet().removeIf(name -> Pattern.compile("[?&]" + name + "(=|&|$)").matcher(url).find());
    return found;
  }

  private static void append(StringBuilder url, String name, String value) {
    if (value != null) {
      // Only %20 is a space in every kind of URL.
      append(url, name + "=" + URLEncoder.encode(value, UTF_8).replace("+", "%20"));
    }
  }

  private static void append(StringBuilder url, String parameter) {
    url.append(url.indexOf("?") < 0 ? '?' : '&').append(parameter);
  }
}
