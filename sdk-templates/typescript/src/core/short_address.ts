// Addresses as people write them: without a scheme, or with what an environment file leaves around them (W-25).

import { invalid } from '../base/failures.js';
import { scheme, tcpPort, webSocketPort } from '../gen/defaults.js';

/** Removes the white space, the invisible characters and one pair of quotes around an address. */
export function cleanAddress(text: string): string {
  const trim = (part: string): string => part.replace(/^[\s\p{Cf}\x85\cZ]+|[\s\p{Cf}\x85\cZ]+$/gu, '');
  const trimmed = trim(text);
  return /^("[^"]*"|'[^']*'|“[^”]*”|‘[^’]*’)$/.test(trimmed) ? trim(trimmed.slice(1, -1)) : trimmed;
}

/** Turns a clean short address such as `localhost:4191`, or a list of them, into URLs. URLs stay as they are. */
export function completeAddress(given: string, tls: boolean): string {
  const text = given.replace(/^unix:\/(?=[^/])/i, 'unix:///');
  if (text.includes('://')) {
    if (text.split('://', 1)[0]?.includes(',')) throw invalid('address: each address of a list needs its scheme');
    return text;
  }
  let inPath = false;
  const urls = text.split(',').map((piece) => {
    const url = completeShort(cleanAddress(piece), tls);
    if (url !== undefined) inPath = piece.includes('/');
    else if (!inPath) {
      throw invalid(`address: expected a URL or HOST:PORT, such as ${scheme}://broker or broker:${tcpPort}`);
    }
    return url ?? piece;
  });
  return urls.join();
}

/** Returns the URL of HOST[:PORT][/PATH]. A bare word has none: it could be a secret, which must not reach DNS. */
function completeShort(text: string, tls: boolean): string | undefined {
  const [, host, port, path = ''] = /^(\[[^\]]+\]|[^\s:/?#@[\]]*)(?::(\d*))?(\/.*)?$/.exec(text) ?? [];
  if (host === undefined || !(port || /^(localhost|\d+(\.\d+){3}|\[.+\])$/i.test(host))) return undefined;
  const plain = path.length > 1 || port === String(webSocketPort) ? 'ws' : scheme;
  return `${plain}${tls ? 's' : ''}://${host ? '' : 'localhost'}${text}`;
}
