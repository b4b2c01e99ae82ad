<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>kvctl</groupId>
    <artifactId>kvctl-parent</artifactId>
    <version>0.1.0</version>
    <relativePath>pom.xml</relativePath>
  </parent>

  <artifactId>checks</artifactId>
  <packaging>pom</packaging>
  <name>kvctl checks</name>
  <description>Judges the sources of all modules in one pass, beside the build of the others.</description>

  <properties>
    <spotless.skip>false</spotless.skip>
    <!-- 2.42.0 is the last Error Prone that runs on JDK 17. -->
    <errorprone.version>2.42.0</errorprone.version>
  </properties>

  <!-- All that any module compiles against. -->
  <dependencies>
    <dependency>
      <groupId>io.netty</groupId>
      <artifactId>netty-handler</artifactId>
    </dependency>
    <dependency>
      <groupId>io.netty</groupId>
      <artifactId>netty-codec-http</artifactId>
    </dependency>
    <dependency>
      <groupId>io.netty</groupId>
      <artifactId>netty-codec-redis</artifactId>
    </dependency>
    <dependency>
      <groupId>com.dynatrace.hash4j</groupId>
      <artifactId>hash4j</artifactId>
    </dependency>
    <dependency>
      <groupId>com.fasterxml.jackson.dataformat</groupId>
      <artifactId>jackson-dataformat-yaml</artifactId>
    </dependency>
    <dependency>
      <groupId>org.jetbrains.xodus</groupId>
      <artifactId>xodus-environment</artifactId>
    </dependency>
    <dependency>
      <groupId>ch.qos.logback</groupId>
      <artifactId>logback-classic</artifactId>
    </dependency>
    <dependency>
      <groupId>info.picocli</groupId>
      <artifactId>picocli</artifactId>
    </dependency>
    <dependency>
      <groupId>org.jline</groupId>
      <artifactId>jline</artifactId>
    </dependency>
    <dependency>
      <groupId>org.teavm</groupId>
      <artifactId>teavm-jso</artifactId>
    </dependency>
    <dependency>
      <groupId>org.hdrhistogram</groupId>
      <artifactId>HdrHistogram</artifactId>
    </dependency>
    <dependency>
      <groupId>com.tngtech.archunit</groupId>
      <artifactId>archunit-junit5</artifactId>
    </dependency>
    <dependency>
      <groupId>io.kubernetes</groupId>
      <artifactId>client-java-api</artifactId>
    </dependency>
    <dependency>
      <groupId>redis.clients</groupId>
      <artifactId>jedis</artifactId>
    </dependency>
    <dependency>
      <groupId>io.lettuce</groupId>
      <artifactId>lettuce-core</artifactId>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <executions>
          <execution>
            <id>errors</id>
            <phase>verify</phase>
            <goals>
              <goal>testCompile</goal>
            </goals>
            <configuration>
              <compileSourceRoots>
                <root>raft/src/main/java</root>
                <root>raft/src/test/java</root>
                <root>protocol/src/main/java</root>
                <root>protocol/src/test/java</root>
                <root>storage/src/main/java</root>
                <root>storage/src/test/java</root>
                <root>node/src/main/java</root>
                <root>node/src/test/java</root>
                <root>cli/src/main/java</root>
                <root>cli/src/test/java</root>
              </compileSourceRoots>
              <showWarnings>true</showWarnings>
              <compilerArgs>
                <!-- Off: "processing" complains that no processor claimed a library's annotations; "serial" asks
                     every exception for a serialVersionUID, and nothing here is ever Java-serialized;
                     "classfile" reports annotations that libraries were compiled with and do not ship. -->
                <arg>-Xlint:all,-processing,-serial,-classfile</arg>
                <arg>-Werror</arg>
                <arg>-XDcompilePolicy=byfile</arg>
                <arg>--should-stop=ifError=FLOW</arg>
                <!-- The modules make the classes. -->
                <arg>--should-stop=ifNoError=FLOW</arg>
                <!-- Error Prone's own errors stay errors. Of its warnings the ones below are errors too, and the rest,
                     matters of taste, are off: a warning that nobody must act on is noise. -->
              <arg>-Xplugin:ErrorProne -XepDisableAllWarnings -XepDisableWarningsInGeneratedCode
                -Xep:BadComparable:ERROR
                -Xep:BoxedPrimitiveEquality:ERROR
                -Xep:ByteBufferBackingArray:ERROR
                -Xep:CatchAndPrintStackTrace:ERROR
                -Xep:DefaultCharset:ERROR
                -Xep:DoubleCheckedLocking:ERROR
                -Xep:EmptyCatch:ERROR
                -Xep:EqualsUnsafeCast:ERROR
                -Xep:InconsistentHashCode:ERROR
                -Xep:IntLongMath:ERROR
                -Xep:LongDoubleConversion:ERROR
                -Xep:MissingCasesInEnumSwitch:ERROR
                -Xep:MissingOverride:ERROR
                -Xep:NarrowCalculation:ERROR
                -Xep:NarrowingCompoundAssignment:ERROR
                -Xep:NonAtomicVolatileUpdate:ERROR
                -Xep:ObjectToString:ERROR
                -Xep:ReferenceEquality:ERROR
                -Xep:StreamResourceLeak:ERROR
                -Xep:StringCaseLocaleUsage:ERROR
                -Xep:SynchronizeOnNonFinalField:ERROR
                -Xep:ThreadLocalUsage:ERROR
                -Xep:UnsynchronizedOverridesSynchronized:ERROR
                -Xep:UnusedMethod:ERROR
                -Xep:UnusedNestedClass:ERROR
                -Xep:UnusedVariable:ERROR
                -Xep:WaitNotInLoop:ERROR</arg>
              </compilerArgs>
              <annotationProcessorPaths>
                <path>
                  <groupId>com.google.errorprone</groupId>
                  <artifactId>error_prone_core</artifactId>
                  <version>${errorprone.version}</version>
                </path>
              </annotationProcessorPaths>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>com.diffplug.spotless</groupId>
        <artifactId>spotless-maven-plugin</artifactId>
        <executions>
          <execution>
            <id>format</id>
            <phase>verify</phase>
            <goals>
              <goal>check</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-antrun-plugin</artifactId>
        <executions>
          <execution>
            <id>sizes</id>
            <phase>verify</phase>
            <goals>
              <goal>run</goal>
            </goals>
            <configuration>
              <target>
                <exec executable="${java.home}/bin/java" dir="${project.basedir}" failonerror="true">
                  <arg line="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC .ci/Sizes.java"/>
                </exec>
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <!-- install.sh gives -Dwhole. This module then begins together with cli, whose compilers and unit tests leave a processor
           idle. Without it, `mvn verify -pl .checks.xml` needs no other module. -->
      <id>beside-cli</id>
      <activation>
        <property>
          <name>whole</name>
        </property>
      </activation>
      <dependencies>
        <dependency>
          <groupId>kvctl</groupId>
          <artifactId>node</artifactId>
          <version>${project.version}</version>
          <type>pom</type>
        </dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
