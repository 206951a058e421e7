package seafoam;

/** The one cluster of the class loader. */
final class Shared {
  private static Cluster running;
  private static Config settings = new Config();

  private Shared() {}

  static synchronized Cluster get(Config config) {
    if (running != null && !running.isClosed()) {
      config.lendGiven(Shared::check);
    } else {
      start(config.isEmpty() ? settings : config.copy());
    }
    return running;
  }

  private static Void check(long config) {
    C.flatSharedCheck(running.handle(), config);
    return null;
  }

  private static long prepare(long config) {
    C.flatSharedConfig(config);
    return C.clusterPrepare(config);
  }

  private static void start(Config config) {
    if (running != null) {
      running.abort(); // it may have closed itself
    }
    running = Seafoam.started(Seafoam.prepare(config, Shared::prepare), Cluster::closeAtExit);
    settings = config;
    Undeployment.closes(running);
  }
}
