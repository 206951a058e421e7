package seafoam;

import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongConsumer;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import java.util.stream.LongStream;

/** Converts the results of C functions to values, and frees them. */
final class Results {
  private Results() {}

  static Void nothing(long call) {
    C.callFinish(call);
    return null;
  }

  static Duration duration(long call) {
    return Duration.ofNanos(Math.round(1e6 * C.callFinishDouble(call)));
  }

  static Node node(long node) {
    return taken(node, C::nodeFree, () -> borrowedNode(node));
  }

  static Optional<Node> nodeIfAny(long node) {
    return Native.isNull(node) ? Optional.empty() : Optional.of(node(node));
  }

  static List<Node> nodes(long nodes) {
    return taken(nodes, C::nodesFree, () -> Batch.nodes(to -> C.flatReadNodes(nodes, to)));
  }

  static Receipt receipt(long call) {
    var it = C.callFinishReceipt(call);
    return taken(
        it,
        C::receiptFree,
        () ->
            new Receipt(
                C.receiptLabel(it),
                list(C.receiptConfirmedLength(it), i -> borrowedNode(C.receiptConfirmed(it, i))),
                list(C.receiptMissingLength(it), i -> borrowedNode(C.receiptMissing(it, i)))));
  }

  static Joined joined(long call) {
    var it = C.callFinishJoined(call);
    LongFunction<JoinFailure> failure =
        i ->
            new JoinFailure(
                C.joinedFailureAddress(it, i),
                JoinReason.of(C.joinedFailureReason(it, i)),
                C.joinedFailureMessage(it, i));
    return taken(
        it,
        C::joinedFree,
        () ->
            new Joined(
                list(C.joinedMembersLength(it), i -> borrowedNode(C.joinedMembers(it, i))),
                list(C.joinedFailuresLength(it), failure)));
  }

  static Validity validity(long it) {
    return taken(
        it,
        C::validityFree,
        () ->
            new Validity(
                ValidityState.of(C.validityState(it)),
                ValidityBasis.of(C.validityBasis(it)),
                list(C.validitySeenLength(it), i -> C.validitySeen(it, i)),
                C.validityNeeded(it),
                list(C.validityMissingLength(it), i -> C.validityMissing(it, i))));
  }

  static Why why(long it) {
    var witnesses = C.whyWitnessesLength(it);
    return taken(
        it,
        C::whyFree,
        () ->
            new Why(
                borrowedNode(C.whyNode(it)),
                C.whySinceMillis(it),
                C.whySource(it),
                list(witnesses, i -> C.whyWitness(it, i)),
                C.whyOwnPingFailed(it),
                C.whyOwnHealth(it),
                C.whyAccuser(it),
                C.whySuspectedMillis(it),
                C.whyHeardMillis(it),
                list(witnesses, i -> Hint.of(C.whyWitnessHint(it, i))),
                list(witnesses, i -> C.whyWitnessMillis(it, i)),
                Hint.of(C.whyOwnHint(it)),
                list(C.whyHelpersFailedLength(it), i -> C.whyHelpersFailed(it, i)),
                list(C.whyHelpersSilentLength(it), i -> C.whyHelpersSilent(it, i)),
                list(C.whyStuckGroupsLength(it), i -> C.whyStuckGroups(it, i))));
  }

  static Stats stats(long it) {
    return taken(
        it,
        C::statsFree,
        () -> {
          var values = new LinkedHashMap<String, Long>();
          for (long i = 0, length = C.statsLength(it); i < length; i++) {
            values.put(C.statsName(it, i), C.statsValue(it, i));
          }
          return new Stats(values);
        });
  }

  static List<KeyInfo> keys(long keys) {
    return taken(keys, C::keysFree, () -> borrowedKeys(keys));
  }

  static List<MemberKeys> keyReport(long call) {
    var it = C.callFinishKeyReport(call);
    LongFunction<MemberKeys> member =
        i ->
            new MemberKeys(
                C.keyReportName(it, i),
                C.keyReportAnswered(it, i),
                borrowedKeys(C.keyReportKeys(it, i)).stream().map(KeyInfo::id).toList());
    return taken(it, C::keyReportFree, () -> list(C.keyReportLength(it), member));
  }

  static List<PresenceEntry> presence(long call) {
    var it = C.callFinishPresence(call);
    var nodes = new HashMap<Long, Node>();
    LongFunction<PresenceEntry> entry =
        i ->
            new PresenceEntry(
                nodes.computeIfAbsent(C.presenceNode(it, i), Results::borrowedNode),
                C.presenceSubject(it, i),
                C.presenceKey(it, i),
                C.presenceValue(it, i));
    return taken(it, C::presenceFree, () -> list(C.presenceLength(it), entry));
  }

  static List<TaskRecord> tasks(long call) {
    var tasks = C.callFinishTasks(call);
    LongFunction<TaskRecord> task =
        index ->
            new TaskRecord(
                C.tasksName(tasks, index),
                lastRun(tasks, index),
                timeIfAny(C.tasksLastSuccessMillis(tasks, index)),
                timeIfAny(C.tasksLastFailureMillis(tasks, index)),
                timeIfAny(C.tasksLastMissedMillis(tasks, index)),
                C.tasksMissed(tasks, index));
    return taken(tasks, C::tasksFree, () -> list(C.tasksLength(tasks), task));
  }

  private static Optional<RunRecord> lastRun(long tasks, long index) {
    var attempt = C.tasksRunAttempt(tasks, index);
    if (attempt == 0) {
      return Optional.empty();
    }
    var millis = C.tasksRunDurationMillis(tasks, index);
    return Optional.of(
        new RunRecord(
            C.tasksRunOutcome(tasks, index),
            Instant.ofEpochMilli(C.tasksRunScheduledMillis(tasks, index)),
            Instant.ofEpochMilli(C.tasksRunStartedMillis(tasks, index)),
            millis < 0 ? Optional.empty() : Optional.of(Duration.ofMillis(millis)),
            attempt,
            C.tasksRunMember(tasks, index),
            C.tasksRunHost(tasks, index)));
  }

  private static Optional<Instant> timeIfAny(long millis) {
    return millis == 0 ? Optional.empty() : Optional.of(Instant.ofEpochMilli(millis));
  }

  static byte[] answer(long call) {
    var event = C.callFinishEvent(call);
    return taken(event, C::eventFree, () -> C.eventBytes(event));
  }

  static AnswerEvent answerEvent(long call) {
    var event = C.callFinishEvent(call);
    return taken(
        event,
        C::eventFree,
        () ->
            new AnswerEvent(
                borrowedNode(C.eventNode(event)),
                C.eventBytes(event),
                Optional.empty(),
                headers(event)));
  }

  private static Map<String, String> headers(long event) {
    var headers = new HashMap<String, String>();
    for (String name; (name = C.eventHeaderName(event, headers.size())) != null; ) {
      headers.put(name, C.eventHeaderValue(event, headers.size()));
    }
    return headers;
  }

  static Optional<Lease> lease(boolean isHeld, long term, long remainingMillis, int quality) {
    return isHeld
        ? Optional.of(new Lease(term, remainingMillis, TermQuality.of(quality)))
        : Optional.empty();
  }

  private static Node borrowedNode(long node) {
    return Batch.nodes(to -> C.flatReadNode(node, to)).get(0);
  }

  private static List<KeyInfo> borrowedKeys(long it) {
    return list(C.keysLength(it), i -> new KeyInfo(C.keysId(it, i), C.keysSeals(it, i)));
  }

  static <T> List<T> list(long length, LongFunction<T> item) {
    return LongStream.range(0, length).mapToObj(item).toList();
  }

  static <T> T taken(long it, LongConsumer free, Supplier<T> read) {
    try {
      return read.get();
    } finally {
      free.accept(it);
    }
  }
}
