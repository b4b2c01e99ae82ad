<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>kvctl</groupId>
    <artifactId>kvctl-parent</artifactId>
    <version>0.1.0</version>
  </parent>

  <artifactId>raft</artifactId>
  <name>kvctl raft</name>
  <description>Raft as a pure state machine. Depends on the JDK only.</description>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <executions>
          <execution>
            <!-- The test jar contains the helpers for test sets, golden files and seeds, which other modules use. -->
            <goals>
              <goal>test-jar</goal>
            </goals>
            <configuration>
              <includes>
                <include>kvctl/TestSet*</include>
                <include>kvctl/GeneratedFiles.class</include>
                <include>kvctl/GoldenFiles*</include>
                <include>kvctl/raft/TestLimits*</include>
                <include>kvctl/sim/SeedRange*</include>
              </includes>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
