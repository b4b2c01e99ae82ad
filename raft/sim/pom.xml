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

  <artifactId>raft-sim</artifactId>
  <name>kvctl raft-sim</name>
  <description>The deterministic simulator of one Raft group, with the virtual clock and network of all simulators.</description>

  <dependencies>
    <dependency>
      <groupId>kvctl</groupId>
      <artifactId>raft</artifactId>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <executions>
          <execution>
            <!-- The test jar contains the scenarios that the mutation tests run, and the summary of seeds. -->
            <goals>
              <goal>test-jar</goal>
            </goals>
            <configuration>
              <includes>
                <include>kvctl/sim/FaultyReplicaTest*</include>
                <include>kvctl/sim/SeedResults*</include>
              </includes>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <!-- An install compiles no tests, so it has no test jars and downloads no test libraries. -->
      <id>tests</id>
      <activation>
        <property>
          <name>!maven.test.skip</name>
        </property>
      </activation>
      <dependencies>
        <dependency>
          <groupId>kvctl</groupId>
          <artifactId>raft</artifactId>
          <version>${project.version}</version>
          <type>test-jar</type>
          <scope>test</scope>
        </dependency>
      </dependencies>
    </profile>
    <profile>
      <!-- The C2 compiler pays off with thousands of seeds. With the default number of seeds it doubles the CPU
           time. -->
      <id>many-seeds</id>
      <activation>
        <property>
          <name>kvctl.seeds</name>
        </property>
      </activation>
      <properties>
        <test.compiler>-XX:+TieredCompilation</test.compiler>
      </properties>
    </profile>
  </profiles>
</project>
