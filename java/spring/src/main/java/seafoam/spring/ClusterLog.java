package seafoam.spring;

import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import seafoam.LogLine;

/**
 * Writes to Spring's log directly. The default, {@link System.Logger}, reaches it through
 * java.util.logging, which removes that bridge as soon as the shutdown begins.
 */
final class ClusterLog {
  private static final Log LOG = LogFactory.getLog("seafoam");

  private ClusterLog() {}

  static void write(LogLine line) {
    var thrown = line.thrown().orElse(null);
    switch (line.level()) {
      case ALL, TRACE -> LOG.trace(line.text(), thrown);
      case DEBUG -> LOG.debug(line.text(), thrown);
      case INFO -> LOG.info(line.text(), thrown);
      case WARN -> LOG.warn(line.text(), thrown);
      case ERROR, FATAL, OFF -> LOG.error(line.text(), thrown);
    }
  }
}
