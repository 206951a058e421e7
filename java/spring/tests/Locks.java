package orders;

import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Scanner;
import java.util.concurrent.ConcurrentHashMap;
import javax.sql.DataSource;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import org.apache.commons.dbcp2.BasicDataSource;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import seafoam.Cluster;
import seafoam.ClusterLock;

/** Runs each line of its input on a thread, and prints "LINE: RESULT". */
@EnableAutoConfiguration
public class Locks {
  private static final Duration HOLD = Duration.ofMinutes(30);

  private final Cluster cluster;
  private final DataSource pool;
  private final Map<String, LockProvider> providers;
  private final Map<String, SimpleLock> held = new ConcurrentHashMap<>();
  private final List<Connection> borrowed = new ArrayList<>();
  private volatile ClusterLock leased;

  Locks(Cluster cluster, DataSource pool, LockProvider provider) {
    this.cluster = cluster;
    this.pool = pool;
    providers = Map.of("seafoam", provider, "jdbc", new JdbcTemplateLockProvider(pool));
  }

  private Optional<SimpleLock> lock(String provider, String name) {
    return providers
        .get(provider)
        .lock(new LockConfiguration(Instant.now(), name, HOLD, Duration.ZERO));
  }

  private Object run(String... words) throws Exception {
    switch (words[0]) {
      case "lock" -> {
        var lock = lock(words[1], words[2]);
        lock.ifPresent(acquired -> held.put(words[1] + words[2], acquired));
        return lock.isPresent();
      }
      case "extend" -> {
        return held.get(words[1] + words[2]).extend(HOLD, Duration.ZERO).isPresent();
      }
      case "time" -> {
        var began = System.nanoTime();
        var lock = lock(words[1], "timed").orElseThrow();
        var millis = (System.nanoTime() - began) / 1e6;
        lock.unlock();
        return millis;
      }
      case "is-leased" -> {
        return leased.isHeld();
      }
      case "unlock" -> held.get(words[1] + words[2]).unlock();
      case "lease" -> leased = cluster.tryLock("leased").orElseThrow();
      case "release" -> leased.close();
      case "borrow" -> borrowed.add(pool.getConnection());
      case "password" -> pool.unwrap(HikariDataSource.class).setPassword(words[1]);
      case "url" -> {
        if (pool instanceof BasicDataSource dbcp) {
          dbcp.setUrl(words[1]);
          dbcp.restart();
        } else {
          pool.unwrap(HikariDataSource.class).setJdbcUrl(words[1]);
        }
      }
      case "close" -> cluster.close();
      case "has-threads" -> {
        var threads = Thread.getAllStackTraces().keySet().stream();
        return threads.anyMatch(thread -> thread.getName().startsWith("seafoam-sql"));
      }
      default -> throw new IllegalArgumentException(words[0]);
    }
    return true;
  }

  private void respond(String line) {
    try {
      System.out.println(line + ": " + run(line.split(" ")));
    } catch (Exception failure) {
      System.out.println(line + ": " + failure);
    }
  }

  public static void main(String[] arguments) {
    try (var context = SpringApplication.run(Locks.class, arguments)) {
      var locks = context.getBean(Locks.class);
      var lines = new Scanner(System.in, "UTF-8").useDelimiter("\n");
      lines.forEachRemaining(line -> new Thread(() -> locks.respond(line)).start());
    }
  }
}
