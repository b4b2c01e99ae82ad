<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>kvctl</groupId>
    <artifactId>kvctl-parent</artifactId>
    <version>0.1.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>

  <artifactId>cluster</artifactId>
  <name>kvctl cluster</name>
  <description>Launches and controls clusters of node processes, for the CLI and the test kit.</description>

  <!-- The test kit contains this module, so it must also contain or declare each dependency. -->
  <dependencies>
    <dependency>
      <groupId>kvctl</groupId>
      <artifactId>topology</artifactId>
    </dependency>
    <dependency>
      <groupId>net.java.dev.jna</groupId>
      <artifactId>jna</artifactId>
    </dependency>
    <dependency>
      <!-- The JUnit extension for test clusters uses the JUnit version of the application. -->
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter-api</artifactId>
      <scope>provided</scope>
    </dependency>
  </dependencies>
</project>
