package seafoam.spring;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.integration.leader.Context;
import org.springframework.integration.leader.DefaultCandidate;
import org.springframework.integration.leader.event.AbstractLeaderEvent;
import org.springframework.integration.leader.event.OnGrantedEvent;
import org.springframework.integration.leader.event.OnRevokedEvent;
import seafoam.Cluster;

class LeadershipTest extends Support {
  private final BlockingQueue<AbstractLeaderEvent> events = new LinkedBlockingQueue<>();
  private final CompletableFuture<Void> mayStop = new CompletableFuture<>();

  static class Role {
    @Bean
    LeaderInitiator mailer(Cluster cluster) {
      return new LeaderInitiator(cluster, "mailer");
    }
  }

  static class Database {
    final List<String> history = new CopyOnWriteArrayList<>();

    @Bean
    DisposableBean dataSource(Cluster cluster) {
      return () -> history.add("data source closed");
    }
  }

  private final ApplicationListener<?> recorder =
      event -> {
        if (event instanceof AbstractLeaderEvent leaderEvent) {
          events.add(leaderEvent);
        }
        if (event instanceof OnRevokedEvent) {
          mayStop.join();
        }
      };

  private LeaderInitiator.Grant next(Class<?> kind) throws InterruptedException {
    var event = events.poll(PATIENCE.toSeconds(), TimeUnit.SECONDS);
    assertThat(event).isInstanceOf(kind);
    assertThat(event.getRole()).isEqualTo("mailer");
    return (LeaderInitiator.Grant) event.getContext();
  }

  @Test
  void theRoleMovesOnlyAfterItsListenersHaveStopped() throws Exception {
    try {
      var a = run(application(Role.class).listeners(recorder));
      var first = next(OnGrantedEvent.class);
      var b = run(application(Role.class).listeners(recorder));
      cluster(b).ready(2, PATIENCE);
      assertThat(first.isLeader()).isTrue();
      var closed = CompletableFuture.runAsync(a::close);
      assertThat(next(OnRevokedEvent.class)).isSameAs(first);
      assertThat(first.isLeader()).isFalse();
      assertThat(events.poll(1500, TimeUnit.MILLISECONDS)).isNull();
      mayStop.complete(null);
      assertThat(next(OnGrantedEvent.class).term()).isGreaterThan(first.term());
      closed.get();
    } finally {
      mayStop.complete(null);
    }
  }

  @Test
  void yieldRevokesTheRole() throws Exception {
    mayStop.complete(null);
    run(application(Role.class).listeners(recorder));
    var first = next(OnGrantedEvent.class);
    first.yield();
    assertThat(next(OnRevokedEvent.class)).isSameAs(first);
    assertThat(next(OnGrantedEvent.class).term()).isGreaterThan(first.term());
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aCandidateThatSwallowsTheInterruptIsRevoked(boolean byTheCluster) throws Exception {
    mayStop.complete(null);
    var began = new CountDownLatch(1);
    var context =
        runWith(() -> {
          try {
            began.countDown();
            new CountDownLatch(1).await();
          } catch (InterruptedException swallowed) {
            // The interrupt status is lost.
          }
        });
    next(OnGrantedEvent.class);
    began.await();
    CompletableFuture.runAsync(byTheCluster ? cluster(context)::abort : context::stop);
    next(OnRevokedEvent.class);
  }

  @Test
  void aCandidateThatFailsIsRevokedAndTriesAgain() throws Exception {
    mayStop.complete(null);
    runWith(() -> {
      throw new IllegalStateException("no mail server");
    });
    next(OnGrantedEvent.class);
    next(OnRevokedEvent.class);
    next(OnGrantedEvent.class);
  }

  private ConfigurableApplicationContext runWith(Runnable work) {
    var candidate =
        new DefaultCandidate("id", "mailer") {
          @Override
          public void onGranted(Context context) {
            work.run();
          }
        };
    ApplicationContextInitializer<GenericApplicationContext> beans =
        context ->
            context.registerBean(
                LeaderInitiator.class, () -> new LeaderInitiator(cluster(context), candidate));
    return run(application().initializers(beans).listeners(recorder));
  }

  @Test
  void theWorkOfALeaderStopsBeforeBeansAreDestroyed() throws Exception {
    var context = run(application(Database.class));
    var history = context.getBean(Database.class).history;
    var began = new CountDownLatch(1);
    cluster(context)
        .job("mailer")
        .onLeadership(tenure -> {
          try {
            began.countDown();
            new CountDownLatch(1).await();
          } finally {
            history.add("work stopped");
          }
        });
    began.await();
    context.close();
    assertThat(history).containsExactly("work stopped", "data source closed");
  }

  @Test
  void aStoppedContextKeepsItsClusterAndLeadsAgain() throws Exception {
    mayStop.complete(null);
    var context = run(application(Role.class).listeners(recorder));
    next(OnGrantedEvent.class);
    try (var child = new AnnotationConfigApplicationContext()) {
      child.setParent(context);
      child.refresh();
    }
    context.stop();
    next(OnRevokedEvent.class);
    assertThat(cluster(context).isClosed()).isFalse();
    context.start();
    next(OnGrantedEvent.class);
  }
}
