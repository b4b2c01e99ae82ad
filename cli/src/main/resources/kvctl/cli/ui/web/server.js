/** The way to 'kvctl ui'. The simulated page has a script of its own in this place. */
export const source = new EventSource('events');

/** @return {code, out, err} */
export async function post(path, body) {
  try {
    return await (await fetch(path, {method: 'POST', body})).json();
  } catch (error) {
    return {code: 1, err: "'kvctl ui' does not respond"};
  }
}
