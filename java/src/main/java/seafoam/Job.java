package seafoam;

import java.time.Duration;
import java.util.Optional;

/**
 * A named leadership. At most one node leads each job, independently of other jobs and of the lead
 * of the cluster. The node asks for the job while a call waits for it. Terms of different jobs are
 * not comparable.
 */
public final class Job implements Leadership {
  private final Role role;

  Job(Role role) {
    this.role = role;
  }

  Role role() {
    return role;
  }

  /** Returns the name of the job. */
  public String name() {
    return role.job();
  }

  @Override
  public Tenure leadership() throws InterruptedException {
    return role.await();
  }

  @Override
  public Tenure leadership(Duration timeout) throws InterruptedException {
    return role.await(timeout);
  }

  @Override
  public Registration onLeadership(Handler<Tenure> work) {
    return role.install(work);
  }

  @Override
  public boolean isLeader() {
    return role.isLeader();
  }

  @Override
  public Optional<Lease> lease() {
    return role.lease();
  }
}
