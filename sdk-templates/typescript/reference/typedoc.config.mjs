import { readdirSync } from 'node:fs';

// A glob that matches nothing is a warning, so the generated clients are listed.
const generated = readdirSync(new URL('../src/gen', import.meta.url)).filter((name) => name.endsWith('_client.ts'));

export default {
  name: '@fitzwire/client',
  entryPoints: [
    '../src/node.ts',
    '../src/notice.ts',
    '../src/rpc.ts',
    '../src/kv.ts',
    '../src/queue.ts',
    '../src/stream.ts',
    '../src/schedule.ts',
    '../src/commit.ts',
    ...generated.map((name) => `../src/gen/${name}`),
    '../src/testing/index.ts',
  ],
  tsconfig: '../tsconfig.json',
  out: '../dist/reference',
  readme: 'none',
  disableSources: true,
  excludeInternal: true,
  excludePrivate: true,
  intentionallyNotExported: ['Codec', 'ErrorDetails', 'EventSubscription', 'LeaseCursor', 'Values'],
  treatWarningsAsErrors: true,
  validation: { notDocumented: false },
};
