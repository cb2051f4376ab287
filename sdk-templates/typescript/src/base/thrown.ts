// Reads what a program has thrown, which can be any value.

/** How many levels of an object without a message are shown, and how many fields of each. */
const [depthMax, fieldsMax] = [2, 20];

/** Returns a property of a thrown value, or undefined if it has none or its getter throws. */
export function fieldOf(thrown: unknown, name: string): unknown {
  try {
    return (thrown as Record<string, unknown> | null | undefined)?.[name];
  } catch {
    return undefined;
  }
}

/**
 * Is `String`, except that an object that is no error gives its message, or else its fields. It throws for a value that
 * has no text at all.
 */
export function readable(thrown: unknown): string {
  if (typeof thrown !== 'object' || thrown === null) return String(thrown);
  if (Object.prototype.toString.call(thrown) === '[object Error]') return String(thrown); // also of another realm
  const message = fieldOf(thrown, 'message');
  if (typeof message === 'string' && message !== '') return message;
  const bare = typeof thrown.toString !== 'function' && Object.keys(thrown).length > 0;
  const text = bare ? undefined : String(thrown);
  return text === undefined || /\[object \w+\]/.test(text) ? outline(thrown, depthMax) : text;
}

/** Returns the text of whatever a handler threw: an error's message, after its name if that says more than "Error". */
export function reasonOf(error: unknown): string {
  try {
    if (!(error instanceof Error)) return readable(error);
    return error.name === 'Error' && error.message ? readable(error.message) : String(error);
  } catch {
    return 'the handler threw a value that cannot be converted to a string';
  }
}

/** Returns a value much as a literal would show it, after the name of its class. */
function outline(value: unknown, depth: number): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value === 'function') return 'function';
  if (typeof value !== 'object' || value === null) return String(value);
  const list = Array.isArray(value);
  const keys = Object.keys(value);
  const fields = keys
    .slice(0, depth > 0 ? fieldsMax : 0)
    .map((key) => (list ? '' : `${key}: `) + outline(fieldOf(value, key), depth - 1));
  if (fields.length < keys.length) fields.push('...');
  if (list) return `[${fields.join(', ')}]`;
  const name = classOf(value);
  return `${name === 'Object' ? '' : `${name} `}{${fields.join(', ')}}`;
}

/** Returns the name of a value's class. */
export function classOf(value: unknown): string {
  const name = fieldOf(fieldOf(value, 'constructor'), 'name');
  return typeof name === 'string' && name !== '' ? name : 'Object';
}
