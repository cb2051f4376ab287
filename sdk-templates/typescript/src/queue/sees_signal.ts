/** The start of an arrow function whose parameters have no defaults and no rest. */
const plainArrow = /^(async)?\s*(\([\w$\s,:{}]*\)|[\w$]+)\s*=>/;

/**
 * Reports whether a function can see its signal, which costs more than all the rest of a short job. Only an arrow
 * function without a parameter at the signal's index provably cannot, because it has no `arguments`.
 */
export function seesSignal(handler: (...args: never[]) => unknown, index = 1): boolean {
  return handler.length > index || !plainArrow.test(Function.prototype.toString.call(handler));
}
