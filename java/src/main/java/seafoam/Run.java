package seafoam;

/** One call of the function of a task or a leader. Its thread is interrupted if it is lost. */
public final class Run {
  private final Handle runs;
  private final long token;
  private final int attempt;
  private final long rank = Work.nextRank();

  Run(Handle runs) {
    this.runs = runs;
    token = C.runToken(runs);
    attempt = C.runAttempt(runs);
  }

  /** Stops the work when this run is no longer held. */
  LossWatch watch(Work work) {
    return new LossWatch(() -> C.flatRunWatchAsync(runs), work::stop);
  }

  /**
   * Returns the fencing token, which is higher than those of all earlier runs. For a leader, it is
   * the term.
   */
  public long token() {
    return token;
  }

  /** Returns 1 for the first attempt, and higher numbers for retries. */
  public int attempt() {
    return attempt;
  }

  /** Returns whether this run still excludes all others. Each call reads the clock. */
  public boolean isHeld() {
    var isHeld = runs.test(it -> C.runToken(it) == token && C.runIsHeld(it), false);
    return Work.reportHeld(rank, isHeld);
  }

  /** Reports progress, which restarts the progress timeout of a leader's function. */
  public void progress() {
    if (runs.test(it -> C.runToken(it) == token, false)) {
      SeafoamException.ignoring(() -> C.runProgress(runs), ErrorCode.CLOSED);
    }
  }
}
