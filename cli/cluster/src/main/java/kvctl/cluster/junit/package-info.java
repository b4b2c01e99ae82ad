/**
 * JUnit Jupiter support for test clusters. This is the only package that depends on JUnit, which the application
 * provides.
 */
package kvctl.cluster.junit;
