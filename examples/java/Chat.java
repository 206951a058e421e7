import seafoam.Config;
import seafoam.Handlers;
import seafoam.Seafoam;

/** Greets each member that joins a group, and prints what arrives. Start it in two terminals. */
public class Chat {
  public static void main(String[] arguments) throws InterruptedException {
    var group = Seafoam.shared(new Config().clusterName("chat")).group("chat");
    group.serve(
        new Handlers()
            .onMember(member -> {
              if (member.joined()) {
                group.post("hello");
              }
            })
            .onMessage(
                message -> System.out.println(message.sender().name() + ": " + message.text()))
            .onRequest(request -> request.bytes())); // responds with an echo
  }
}
