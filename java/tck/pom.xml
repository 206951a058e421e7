<?xml version="1.0" encoding="UTF-8"?>
<!-- What `make tck` needs. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>seafoam</groupId>
  <artifactId>tck</artifactId>
  <version>0</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.reactivestreams</groupId>
      <artifactId>reactive-streams-tck-flow</artifactId>
      <version>1.0.4</version>
    </dependency>
  </dependencies>
</project>
