@echo off
rem Runs the kvctl.jar beside this file. KVCTL_JAVA selects the java command, and KVCTL_JAVA_OPTS adds JVM options.
setlocal DisableDelayedExpansion
set "_kv_java=java"
if exist "%JAVA_HOME%\bin\java.exe" set "_kv_java=%JAVA_HOME%\bin\java.exe"
if defined KVCTL_JAVA set "_kv_java=%KVCTL_JAVA%"
set "_kv_archive=%LOCALAPPDATA%\kvctl\cache%~p0kvctl.jar\command.jsa"
set _kv_share=-Xshare:auto
if exist "%_kv_archive%" set _kv_share="-XX:SharedArchiveFile=%_kv_archive%"
"%_kv_java%" %_kv_share% -XX:-UsePerfData -Xlog:disable %KVCTL_JAVA_OPTS% -jar "%~dp0kvctl.jar" %*
exit /b %ERRORLEVEL%
