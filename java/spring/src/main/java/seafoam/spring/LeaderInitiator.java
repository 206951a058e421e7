package seafoam.spring;

import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.ApplicationEventPublisherAware;
import org.springframework.context.SmartLifecycle;
import org.springframework.integration.leader.Candidate;
import org.springframework.integration.leader.Context;
import org.springframework.integration.leader.DefaultCandidate;
import org.springframework.integration.leader.event.DefaultLeaderEventPublisher;
import seafoam.Cluster;
import seafoam.Job;
import seafoam.Registration;
import seafoam.Tenure;

/**
 * Elects one process for a role of Spring Integration, as the seafoam job with that name.
 *
 * <p>Declare it as a bean. It publishes {@code OnGrantedEvent} and {@code OnRevokedEvent}, which
 * start and stop the endpoints that have the role. When the application stops or yields, no other
 * process gets the role until the listeners of {@code OnRevokedEvent} have returned.
 */
public final class LeaderInitiator implements SmartLifecycle, ApplicationEventPublisherAware {
  private final Job job;
  private final Candidate candidate;
  private final DefaultLeaderEventPublisher events = new DefaultLeaderEventPublisher();
  private volatile Registration registration;

  /** One period in which this process has the role. Events and candidates get it as context. */
  public static final class Grant implements Context {
    private final Tenure tenure;
    private final String role;
    private final CountDownLatch isOver = new CountDownLatch(1);

    private Grant(Tenure tenure, String role) {
      this.tenure = tenure;
      this.role = role;
    }

    /** Returns the fencing token, which is higher than that of each earlier grant of the role. */
    public long term() {
      return tenure.term();
    }

    /** Checks the lease, so it is false in time even if this process was paused. */
    @Override
    public boolean isLeader() {
      return isOver.getCount() > 0 && tenure.isHeld();
    }

    /** Ends this grant, without waiting. The process then competes for the role again. */
    @Override
    public void yield() {
      isOver.countDown();
    }

    @Override
    public String getRole() {
      return role;
    }
  }

  /** Creates an initiator that only publishes events. */
  public LeaderInitiator(Cluster cluster, String role) {
    this(cluster, new DefaultCandidate(UUID.randomUUID().toString(), role));
  }

  /**
   * Creates an initiator that also calls a candidate. Its {@code onGranted} can do the work itself,
   * and is interrupted when the role ends.
   */
  public LeaderInitiator(Cluster cluster, Candidate candidate) {
    this.job = cluster.job(candidate.getRole());
    this.candidate = candidate;
  }

  @Override
  public void setApplicationEventPublisher(ApplicationEventPublisher publisher) {
    events.setApplicationEventPublisher(publisher);
  }

  @Override
  public synchronized void start() {
    if (registration == null) {
      registration = job.onLeadership(this::lead);
    }
  }

  /**
   * An interrupt of this thread signals the end. The application's code runs on other threads, so
   * that it can neither swallow that interrupt nor be hit by it while it stops its work.
   */
  private void lead(Tenure tenure) {
    var grant = new Grant(tenure, candidate.getRole());
    var work = new Task(() -> granted(grant));
    try {
      grant.isOver.await();
    } catch (InterruptedException ended) {
      grant.yield();
    }
    work.thread.interrupt();
    try {
      work.result.join();
    } finally {
      new Task(() -> revoked(grant)).result.join();
    }
  }

  private void granted(Grant grant) {
    try {
      events.publishOnGranted(this, grant, grant.role);
      candidate.onGranted(grant);
    } catch (InterruptedException ended) {
      grant.yield();
    } catch (RuntimeException | Error failure) {
      grant.yield();
      throw failure;
    }
  }

  private void revoked(Grant grant) {
    try {
      candidate.onRevoked(grant);
    } finally {
      events.publishOnRevoked(this, grant, grant.role);
    }
  }

  /** An action on a thread of its own. An interrupt does not end the wait for its result. */
  private static final class Task {
    private final CompletableFuture<Void> result;
    private Thread thread;

    Task(Runnable action) {
      result = CompletableFuture.runAsync(action, this::start);
    }

    private void start(Runnable action) {
      thread = new Thread(action, "seafoam-role");
      thread.setDaemon(true);
      thread.start();
    }
  }

  /** Ends the role, and waits for that up to {@code work_timeout_millis}. */
  @Override
  public synchronized void stop() {
    if (registration != null) {
      registration.close();
      registration = null;
    }
  }

  @Override
  public boolean isRunning() {
    return registration != null;
  }

  /** Returns the phase of Spring Integration's own initiator: it starts late and stops early. */
  @Override
  public int getPhase() {
    return Integer.MAX_VALUE - 1000;
  }
}
