/** Returns the path of the broker, or throws an error of one line that says how to get it. */
export function fitzdPath(): string;

/** Returns the path of the command line tool, or throws an error of one line that says how to get it. */
export function fitzPath(): string;
