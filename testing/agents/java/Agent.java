/** The agent in Java. ../README.md describes its roles. */
public class Agent {
  public static void main(String[] arguments) throws Exception {
    switch (arguments[0]) {
      case "member" -> Member.run();
      case "listener" -> Listener.run(arguments[1]);
      case "caller" -> Caller.run(arguments[1], arguments[2], arguments[3]);
      case "holder" -> new Holder(arguments).run();
      case "nested" -> new Nested(arguments).run();
      default -> throw new IllegalArgumentException(arguments[0] + " is not a role");
    }
  }
}
