package orders;

import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import javax.sql.DataSource;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;

/** Each second, another scheduled method is due. Prints "ran PROVIDER SECOND" for each run. */
@EnableAutoConfiguration
public class Schedule {
  private static final Duration HOLD = Duration.ofMinutes(5);

  private static void run(String name, LockProvider provider, long second) {
    try {
      var lock = provider.lock(new LockConfiguration(Instant.now(), "at " + second, HOLD, HOLD));
      if (lock.isPresent()) {
        System.out.println("ran " + name + " " + second);
        lock.get().unlock();
      }
    } catch (RuntimeException failure) {
      System.err.println(name + " " + second + ": " + failure);
    }
  }

  public static void main(String[] arguments) throws InterruptedException {
    var output = System.out;
    System.setOut(System.err); // the first line of the output shows that the replica is ready
    var context = SpringApplication.run(Schedule.class, arguments);
    System.setOut(output);
    System.out.println("ready");
    var jdbc = new JdbcTemplateLockProvider(context.getBean(DataSource.class));
    var providers = Map.of("seafoam", context.getBean(LockProvider.class), "jdbc", jdbc);
    while (context.isActive()) {
      Thread.sleep(1000 - System.currentTimeMillis() % 1000);
      var second = Instant.now().getEpochSecond();
      providers.forEach((name, provider) -> new Thread(() -> run(name, provider, second)).start());
    }
  }
}
