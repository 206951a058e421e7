package seafoam;

import java.util.List;

/** The receivers of a message or a request, as {@code seafoam_group_submit} takes them. */
record Target(int kind, List<String> names) {
  static final Target ALL = new Target(Layout.TO_ALL, List.of());

  static Target member(String node) {
    return new Target(Layout.TO_MEMBER, List.of(Arguments.text("node", node)));
  }

  static Target members(List<String> names) {
    return new Target(Layout.TO_MEMBERS, names);
  }

  static Target subject(String subject) {
    return new Target(Layout.TO_SUBJECT, List.of(Arguments.text("subject", subject)));
  }
}
