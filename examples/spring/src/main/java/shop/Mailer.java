package shop;

import java.util.UUID;
import org.springframework.integration.leader.Context;
import org.springframework.integration.leader.DefaultCandidate;
import org.springframework.stereotype.Component;
import seafoam.spring.LeaderInitiator;

/** Works in one replica at a time. Its output stands for the mail. */
@Component
class Mailer extends DefaultCandidate {
  Mailer() {
    super(UUID.randomUUID().toString(), "mailer");
  }

  @Override
  public void onGranted(Context context) {
    var term = ((LeaderInitiator.Grant) context).term();
    try {
      while (context.isLeader()) {
        System.out.println("mail sent in term " + term + " at " + System.currentTimeMillis());
        Thread.sleep(100);
      }
    } catch (InterruptedException ended) {
      // The role has ended. On a shutdown, it moves when this method has returned.
    }
  }
}
