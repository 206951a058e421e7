package seafoam;

import com.google.gson.FieldNamingPolicy;
import com.google.gson.GsonBuilder;
import com.google.gson.annotations.SerializedName;
import java.io.IOException;
import java.nio.file.Files;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;

/**
 * A scenario of testing/scenarios/scenarios.json. Fields that the file leaves out are null or zero.
 */
record Story(
    String name,
    Map<String, String> config,
    Map<String, Map<String, String>> nodes,
    List<Step> steps,
    Map<String, List<String>> expect,
    List<List<String>> same) {

  record Book(
      int format,
      long deadlineMillis,
      List<Story> scenarios,
      List<Story> controls,
      List<Normalisation> normalisation) {}

  record Normalisation(String what, List<String> lines, List<String> gives) {}

  record Step(
      @SerializedName("do") String action,
      String node,
      String on,
      String as,
      String line,
      String key,
      String value,
      String target,
      String address,
      String status,
      String call,
      String group,
      String job,
      String above,
      String text,
      String hex,
      String error,
      String reason,
      String subject,
      List<String> entries,
      List<String> join,
      List<String> kinds,
      List<String> names,
      List<String> says,
      List<String> missing,
      List<String> keys,
      List<String> to,
      Map<String, String> config,
      Map<String, String> tags,
      Map<String, String> headers,
      Integer members,
      Integer capacity,
      Long withinMillis,
      Long rememberMillis,
      boolean rememberForever,
      Boolean reads,
      Integer weight,
      boolean nearestFirst,
      String map,
      String ifVersion,
      Long maxBytes,
      Long ttlMillis,
      Boolean copy,
      boolean evict,
      long amount,
      int fill,
      int winners,
      boolean initial,
      boolean sharesState,
      boolean valid,
      boolean disk,
      boolean held) {

    byte[] payload() {
      return hex != null
          ? HexFormat.of().parseHex(hex)
          : Support.bytes(text != null ? text : "x".repeat(fill));
    }
  }

  static Book read() throws IOException {
    var naming = FieldNamingPolicy.LOWER_CASE_WITH_UNDERSCORES;
    var text = Files.readString(Support.TOP.resolve("testing/scenarios/scenarios.json"));
    return new GsonBuilder().setFieldNamingPolicy(naming).create().fromJson(text, Book.class);
  }
}
