package shop;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RestController;

/** Serves prices from a cache. A directory stands for the database that the replicas share. */
@RestController
class Prices {
  private final Path directory;

  Prices(@Value("${shop.directory:target/prices}") String directory) throws IOException {
    this.directory = Files.createDirectories(Path.of(directory));
  }

  @GetMapping("/prices/{article}")
  @Cacheable("prices")
  public String get(@PathVariable long article) throws IOException {
    var file = directory.resolve(article + ".txt");
    return Files.exists(file) ? Files.readString(file) : "unknown";
  }

  @PutMapping("/prices/{article}/{cents}")
  @CacheEvict(cacheNames = "prices", key = "#article")
  public void set(@PathVariable long article, @PathVariable int cents) throws IOException {
    Files.writeString(directory.resolve(article + ".txt"), Integer.toString(cents));
  }
}
