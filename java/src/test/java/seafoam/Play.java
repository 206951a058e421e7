package seafoam;

import static java.util.Objects.requireNonNullElse;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import seafoam.Story.Step;

/**
 * Plays one story. A check that fails throws an AssertionError, and a line that does not arrive a
 * TimeoutException.
 */
final class Play {
  private static final Instant SCHEDULED = Instant.now();

  private final Story story;
  private final Duration deadline;
  private final Path disks;
  private final String clusterName = UUID.randomUUID().toString();
  private final Map<String, Cluster> clusters = new HashMap<>();
  private final Map<String, String> addresses = new HashMap<>();
  private final Map<String, Group> groups = new HashMap<>();
  private final Map<String, CompletableFuture<Transcript>> streams = new HashMap<>();
  private final Map<String, CompletableFuture<byte[]>> requests = new HashMap<>();
  private final Map<String, Tenure> tenures = new HashMap<>();
  private final Map<String, Long> numbers = new HashMap<>();
  private final MapSteps maps;
  private final RequestSteps requestSteps;

  Play(Story story, Duration deadline, Path disks) {
    this.story = story;
    this.deadline = deadline;
    this.disks = disks;
    requestSteps = new RequestSteps(deadline);
    maps = new MapSteps(deadline, numbers, this::checkNumber);
  }

  void run() throws Exception {
    try {
      for (var step : story.steps()) {
        check(step);
      }
      for (var expected : story.expect().entrySet()) {
        var lines = Transcript.normalised(expected.getValue());
        var stream = stream(expected.getKey());
        stream.until(deadline, () -> Transcript.normalised(stream.lines).size() >= lines.size());
        stream.until(Duration.ZERO, () -> false);
        assertEquals(lines, Transcript.normalised(stream.lines), expected.getKey());
      }
    } finally {
      clusters.values().forEach(Cluster::abort);
      requestSteps.releaseAll();
    }
    for (var name : streams.keySet()) {
      assertTrue(stream(name).endsInOrder(deadline), name + " has " + stream(name).lines);
    }
    for (var names : requireNonNullElse(story.same(), List.<List<String>>of())) {
      names.forEach(name -> assertEquals(stream(names.get(0)).lines, stream(name).lines));
    }
  }

  private void check(Step step) throws Exception {
    var where = "step " + (story.steps().indexOf(step) + 1) + " (" + step.action() + ")";
    try {
      make(step);
      assertEquals(step.error(), null, where + " did not fail");
    } catch (SeafoamException | CompletionException thrown) {
      var failure = (SeafoamException) requireNonNullElse(thrown.getCause(), thrown);
      where += " failed with " + failure.getMessage();
      assertEquals(step.error(), failure.code().toString(), where);
      var said = failure.getMessage() + (failure.isMemberGone() ? " [gone 1]" : " [gone 0]");
      said += " [code " + failure.applicationCode().orElse(0) + "]";
      for (var text : listed(step.says())) {
        assertTrue(said.contains(text), where + ", which lacks " + text);
      }
    }
  }

  private void make(Step step) throws Exception {
    var timeout = step.withinMillis() == null ? deadline : Duration.ofMillis(step.withinMillis());
    switch (step.action()) {
      case "start" -> start(step);
      case "await" -> {
        if (!stream(step.on()).await(step.line(), deadline)) {
          throw new TimeoutException(step.line() + " is not in " + stream(step.on()).lines);
        }
      }
      case "answer" -> assertArrayEquals(requests.get(step.on()).join(), step.payload());
      case "serve" -> {
        streams.remove(step.on());
        requestSteps.make(groupOf(step), step, timeout);
      }
      case "handler", "release", "stream", "parts" ->
          requestSteps.make(groupOf(step), step, timeout);
      case "cancel" -> {
        if (requests.containsKey(step.on())) {
          requests.get(step.on()).cancel(true);
        } else {
          requestSteps.make(null, step, timeout);
        }
      }
      case "step_down" -> tenures.get(step.on()).close();
      case "claim", "run_task", "try_lock", "lock", "lose_lock", "lose_try_lock", "find_task" ->
          claim(step);
      case "set_lighthouses" ->
          Support.eventually(() ->
              step.names().stream()
                  .filter(it -> !hasList(clusters.get(it), step.value()))
                  .toList()
                  .isEmpty());
      default -> {
        if (step.action().contains("map")) {
          maps.make(clusters.get(step.node()), step);
        } else if (step.subject() != null) {
          makeWithSubject(groupOf(step), step, timeout);
        } else if (step.on() != null) {
          makeInGroup(groupOf(step), step, timeout);
        } else {
          makeInCluster(clusters.get(step.node()), step, timeout);
        }
      }
    }
  }

  private void makeInCluster(Cluster cluster, Step step, Duration timeout) throws Exception {
    switch (step.action()) {
      case "subscribe" -> open(step.as(), cluster.events(options(step)));
      case "ready" -> {
        if (step.valid()) {
          cluster.readyValid(step.members(), timeout);
        } else if (step.members() == null) {
          cluster.ready(timeout);
        } else {
          cluster.ready(step.members(), timeout);
        }
      }
      case "healthy" -> assertEquals(step.names(), Support.names(cluster.healthyNodes()));
      case "broadcast" -> cluster.broadcast(step.payload());
      case "receipt" -> receipt(cluster, step, timeout);
      case "join" -> join(cluster, step);
      case "owners" -> owners(cluster, step);
      case "set_meta" -> cluster.setMeta(step.payload());
      case "meta" ->
          assertArrayEquals(step.payload(), cluster.node(step.target()).orElseThrow().meta());
      case "is_valid" -> {
        assertEquals(step.valid(), cluster.isValid());
        assertEquals(step.valid(), cluster.validity().state() == ValidityState.VALID);
      }
      case "leader" -> leader(cluster, step);
      case "transfer" -> cluster.transferLeadership(step.target());
      case "send" -> cluster.send(step.target(), step.payload());
      case "join_group" -> joinGroup(cluster, step);
      case "lead" -> {
        var tenure = cluster.job(step.job()).leadership(timeout);
        tenure.onEnd().thenRun(tenure::close); // a leave waits until the tenure is given back
        tenures.put(step.as(), tenure);
        checkNumber(step, tenure.term());
      }
      case "leads" -> {
        assertEquals(step.held(), cluster.job(step.job()).isLeader());
        assertEquals(step.held(), cluster.job(step.job()).lease().isPresent());
      }
      case "set_tags" -> cluster.setTags(step.tags());
      case "leave" -> cluster.leave(deadline);
      case "close" -> cluster.abort();
      case "flush" -> cluster.close();
      case "set" -> cluster.set(step.key(), step.value());
      case "add_node" -> cluster.addNode(addresses.getOrDefault(step.target(), step.address()));
      case "remove_node" -> cluster.removeNode(step.target());
      case "forget" -> cluster.forget(step.target());
      case "ping_node" -> cluster.pingNode(step.target());
      case "update_node_status" ->
          cluster.updateNodeStatus(step.target(), NodeStatus.valueOf(upper(step.status())));
      case "call" -> call(cluster, step.call());
      default -> throw new UnsupportedOperationException(step.action());
    }
  }

  private Group groupOf(Step step) {
    var group = groups.get(step.on());
    return step.headers() == null ? group : group.withHeaders(step.headers());
  }

  private CompletableFuture<byte[]> request(Group group, Step step, Duration timeout) {
    var bytes = step.payload();
    if (step.headers() == null) {
      return step.subject() == null
          ? group.requestAsync(step.target(), bytes, timeout)
          : group.requestSubjectAsync(step.subject(), bytes, timeout);
    }
    var event =
        step.subject() == null
            ? group.requestEventAsync(step.target(), bytes, timeout)
            : group.requestSubjectEventAsync(step.subject(), bytes, timeout);
    return event.thenApply(it -> Arguments.utf8(it.text() + Transcript.ending(it)));
  }

  private void makeInGroup(Group group, Step step, Duration timeout) throws Exception {
    switch (step.action()) {
      case "ready" -> {
        if (step.members() == null) {
          group.ready(timeout);
        } else {
          group.ready(step.members(), timeout);
        }
      }
      case "publish" ->
          assertEquals(listed(step.missing()), Support.names(publish(group, step).missing()));
      case "post" -> {
        if (step.to() == null) {
          group.post(step.payload());
        } else {
          group.postTo(step.to(), step.payload());
        }
      }
      case "send" -> {
        if (step.withinMillis() == null) {
          group.send(step.target(), step.payload());
        } else {
          group.send(step.target(), step.payload(), timeout);
        }
      }
      case "request" -> requests.put(step.as(), request(group, step, timeout));
      case "ask" ->
          streams.put(
              step.as(), group.askAsync(step.payload(), timeout).thenApply(Transcript::new));
      case "owner" ->
          assertEquals(Optional.ofNullable(step.target()), group.owner(step.key()).map(Node::name));
      case "reply" -> group.reply(stream(step.on()).asked, step.payload());
      case "refuse" -> group.refuse(stream(step.on()).asked, step.text());
      case "group_owners" ->
          assertEquals(
              step.names(),
              Support.names(group.owners(step.key(), step.members(), step.nearestFirst())));
      case "set_max_requests" -> group.setMaxRequests(step.members());
      case "set_state_interval" -> group.setStateInterval(timeout);
      case "set_weight" -> group.setWeight(step.weight());
      case "share" -> group.share(step.keys());
      case "share_exclusively" -> group.shareExclusively(step.keys());
      case "token" -> {
        var token = group.token(step.key());
        assertEquals(step.held(), token.isPresent());
        assertEquals(token.orElse(0), group.fence(step.key()).orElse(0) / 2048);
        token.ifPresent(number -> checkNumber(step, number));
      }
      case "leave_group" -> group.leave();
      default -> throw new UnsupportedOperationException(step.action());
    }
  }

  private void makeWithSubject(Group group, Step step, Duration timeout) throws Exception {
    var subject = step.subject();
    switch (step.action()) {
      case "subscribe_subject" -> group.subscribe(subject);
      case "unsubscribe_subject" -> group.unsubscribe(subject);
      case "publish" -> {
        var receipt =
            step.withinMillis() == null
                ? group.publishSubject(subject, step.payload())
                : group.publishSubject(subject, step.payload(), timeout);
        assertEquals(listed(step.missing()), Support.names(receipt.missing()));
      }
      case "post" -> group.postSubject(subject, step.payload());
      case "request" -> requests.put(step.as(), request(group, step, timeout));
      case "ask" ->
          streams.put(
              step.as(),
              group.askSubjectAsync(subject, step.payload(), timeout).thenApply(Transcript::new));
      case "announce" -> group.announce(subject, step.key(), step.payload());
      case "withdraw" -> group.withdraw(subject, step.key());
      case "presence" ->
          assertEquals(
              step.entries(), group.presence(subject).stream().map(Transcript::entry).toList());
      case "watch_presence" -> group.watchPresence(subject);
      case "unwatch_presence" -> group.unwatchPresence(subject);
      default -> throw new UnsupportedOperationException(step.action());
    }
  }

  private void receipt(Cluster cluster, Step step, Duration timeout) throws InterruptedException {
    var receipt = cluster.broadcastWithReceipt(step.payload(), timeout);
    assertEquals(step.names(), Support.names(receipt.confirmed()));
    assertEquals(listed(step.missing()), Support.names(receipt.missing()));
    assertEquals(receipt.missing().isEmpty(), receipt.isComplete());
    assertTrue(receipt.label().startsWith(addresses.get(step.node()) + ":"), receipt.label());
  }

  private void join(Cluster cluster, Step step) throws InterruptedException {
    var known = listed(step.join()).stream().map(addresses::get);
    var joined =
        cluster.join(Stream.concat(known, Stream.ofNullable(step.address())).toList(), deadline);
    assertEquals(step.names(), Support.names(joined.members()));
    assertEquals(
        Stream.ofNullable(step.reason()).map(reason -> step.address() + " " + reason).toList(),
        joined.failures().stream().map(it -> it.address() + " " + it.reason()).toList());
    assertTrue(joined.failures().stream().noneMatch(it -> it.message().isEmpty()));
  }

  private static void owners(Cluster cluster, Step step) {
    var tags = requireNonNullElse(step.tags(), Map.<String, String>of());
    assertEquals(step.names(), Support.names(cluster.owners(step.payload(), step.members(), tags)));
    assertEquals(
        step.names().stream().findFirst(), cluster.owner(step.payload(), tags).map(Node::name));
  }

  private void leader(Cluster cluster, Step step) {
    assertEquals(Optional.of(step.target()), cluster.leader().map(Node::name));
    var leads = step.node().equals(step.target());
    var lease = cluster.lease();
    assertEquals(List.of(leads, leads), List.of(cluster.isLeader(), lease.isPresent()));
    lease.ifPresent(it -> checkNumber(step, it.term()));
  }

  /** Proposes a list of lighthouses, and returns whether the node has it. */
  private static boolean hasList(Cluster cluster, String list) {
    try {
      cluster.setLighthouses(list.split(","));
    } catch (SeafoamException refusal) {
      if (refusal.code() != ErrorCode.NOT_LEADER && refusal.code() != ErrorCode.BUSY) {
        throw refusal;
      }
    }
    return cluster.get("lighthouses").equals(list);
  }

  private static Receipt publish(Group group, Step step) throws InterruptedException {
    var bytes = step.payload();
    if (step.withinMillis() == null) {
      return step.to() == null ? group.publish(bytes) : group.publishTo(step.to(), bytes);
    }
    var timeout = Duration.ofMillis(step.withinMillis());
    return step.to() == null
        ? group.publish(bytes, timeout)
        : group.publishTo(step.to(), bytes, timeout);
  }

  private static void call(Cluster cluster, String name) throws InterruptedException {
    switch (name) {
      case "local_node" -> cluster.localNode();
      case "all_nodes" -> cluster.allNodes();
      case "healthy_nodes" -> cluster.healthyNodes();
      case "stats" -> cluster.stats();
      case "leader" -> cluster.leader();
      case "lease" -> cluster.lease();
      case "validity" -> cluster.validity();
      case "resign" -> cluster.resign();
      default -> throw new UnsupportedOperationException(name);
    }
  }

  private void start(Step step) {
    var config =
        new Config()
            .withoutEnvironment()
            .name(step.node())
            .clusterName(clusterName)
            .listenPort(0)
            .multicastEnabled(false)
            .arbiter("none")
            .storeDir(Support.STORE)
            .initialHosts(listed(step.join()).stream().map(addresses::get).toList());
    Stream.of(story.config(), story.nodes().get(step.node()), step.config())
        .flatMap(Stream::ofNullable)
        .forEach(values -> values.forEach(config::set));
    if (step.disk()) {
      config.stateDir(disks.resolve(step.node()));
    }
    var cluster = Seafoam.start(config);
    clusters.put(step.node(), cluster);
    addresses.put(step.node(), cluster.localNode().address());
    open(step.node(), cluster.events(EventOptions.of().withInitial()));
  }

  private void joinGroup(Cluster cluster, Step step) {
    Group group;
    if (Boolean.FALSE.equals(step.reads())) {
      group = cluster.groupForSending(step.group());
    } else if (step.weight() != null) {
      group = cluster.group(step.group(), step.weight());
    } else {
      group =
          step.sharesState() ? cluster.groupWithState(step.group()) : cluster.group(step.group());
    }
    groups.put(step.as(), group);
    open(step.as(), group.events());
  }

  private static EventOptions options(Step step) {
    var kinds = listed(step.kinds()).stream().map(kind -> EventKind.valueOf(upper(kind)));
    var options = EventOptions.of(kinds.toArray(EventKind[]::new));
    options = step.initial() ? options.withInitial() : options;
    return step.capacity() == null ? options : options.withCapacity(step.capacity());
  }

  private void claim(Step step) {
    var claims = step.names().stream().map(name -> claim(clusters.get(name), step)).toList();
    assertEquals(step.winners(), claims.stream().filter(CompletableFuture::join).count());
  }

  private CompletableFuture<Boolean> claim(Cluster cluster, Step step) {
    if (step.action().equals("run_task")) {
      var options = TaskOptions.DEFAULT.grace(Duration.ofDays(1));
      return Blocking.getAsync(() -> cluster.runTask(step.key(), SCHEDULED, options, run -> {}));
    }
    if (step.action().equals("try_lock")) {
      return Blocking.getAsync(
          () -> isAcquired(cluster.tryLock(step.key(), Duration.ofHours(1), null)));
    }
    if (step.action().equals("lock")) {
      var wait = step.withinMillis() == null ? null : Duration.ofMillis(step.withinMillis());
      var options = LockOptions.DEFAULT.atLeast(Duration.ofMillis(20)).lease(Duration.ofMinutes(1));
      var held = new CompletableFuture<Boolean>();
      return cluster
          .lockAsync(step.key(), wait, options, lock -> held.complete(lock.isHeld()))
          .thenApply(ended -> held.getNow(false));
    }
    if (step.action().equals("lose_lock")) {
      var options = LockOptions.DEFAULT.atMost(Duration.ofHours(1));
      return cluster.lockAsync(step.key(), deadline, options, this::lose).thenApply(ended -> true);
    }
    if (step.action().equals("lose_try_lock")) {
      var options = LockOptions.DEFAULT.atMost(Duration.ofHours(1)).decisionTimeout(deadline);
      return Blocking.getAsync(
          () -> loseAndClose(cluster.tryLock(step.key(), options).orElseThrow()));
    }
    if (step.action().equals("find_task")) {
      return cluster
          .tasksAsync()
          .thenApply(all -> all.stream().anyMatch(task -> isDone(task, step)));
    }
    var span = step.rememberMillis() == null ? null : Duration.ofMillis(step.rememberMillis());
    var remember = step.rememberForever() ? Cluster.REMEMBER_FOREVER : span;
    return cluster.claimAsync(step.key(), remember, deadline);
  }

  private static boolean loseAndClose(ClusterLock lock) throws InterruptedException {
    try (lock) {
      lock.extend(Duration.ZERO, Duration.ofMillis(50));
      while (lock.isHeld()) {
        Thread.sleep(10);
      }
    }
    return true;
  }

  private void lose(ClusterLock lock) throws InterruptedException {
    lock.extend(Duration.ZERO, Duration.ofMillis(50));
    Thread.sleep(deadline.toMillis());
    throw new AssertionError("the block was not interrupted");
  }

  private static boolean isDone(TaskRecord task, Step step) {
    var run = task.lastRun().orElseThrow();
    return task.name().equals(step.key())
        && task.lastFailure().isEmpty()
        && run.outcome().equals("done")
        && run.attempt() == 1
        && run.scheduled().equals(task.lastSuccess().orElseThrow());
  }

  private static boolean isAcquired(Optional<ClusterLock> lock) {
    lock.ifPresent(ClusterLock::close);
    return lock.isPresent();
  }

  private void checkNumber(Step step, long number) {
    var least = step.above() == null ? 0 : numbers.get(step.above());
    assertTrue(least < number && number < 1L << 53, number + " must be above " + least);
    numbers.put(step.as(), number);
  }

  private void open(String name, Events events) {
    streams.put(name, CompletableFuture.completedFuture(new Transcript(events)));
  }

  private Transcript stream(String name) {
    return streams.get(name).join();
  }

  private static List<String> listed(List<String> names) {
    return requireNonNullElse(names, List.of());
  }

  private static String upper(String word) {
    return word.toUpperCase(Locale.ROOT);
  }
}
