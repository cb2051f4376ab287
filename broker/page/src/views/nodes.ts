// The part of the overview that shows the nodes of a cluster.
import { badge } from '../dom.js';
import { count, printable, size } from '../format.js';
import type { Answers } from '../gen/admin.js';
import { Table } from '../table.js';

type Node = Answers['cluster_node'] & { readonly key: string };

export function nodeTable(parent: HTMLElement): Table<Node> {
  const known = (of: (node: Node) => string) => (node: Node) => (node.reachable ? of(node) : '–');
  return new Table<Node>(parent, {
    label: 'The nodes of the cluster.',
    columns: [
      { name: 'node', title: 'Node', width: '1fr', lead: true, value: ({ name }) => printable(name) },
      {
        name: 'role',
        title: 'Role',
        width: '1fr',
        value: ({ role, reachable }) => (reachable || role === 'absent' ? role : `${role}, unreachable`),
        draw(text, { role, reachable }) {
          if (!reachable) return [badge('bad', text)];
          return [badge(role === 'leader' ? 'busy' : 'plain', text)];
        },
      },
      { name: 'address', title: 'Address', width: '1fr', minor: true, value: ({ address }) => printable(address) },
      {
        name: 'release',
        title: 'Version',
        width: '0.6fr',
        minor: true,
        value: known(({ version }) => printable(version)),
      },
      {
        name: 'free',
        title: 'Free disk',
        width: '6rem',
        numeric: true,
        value: known(({ free_bytes }) => size(free_bytes)),
      },
      { name: 'lag', title: 'Lag in entries', width: '6rem', numeric: true, value: ({ lag }) => count(lag) },
    ],
    order: (a, b) => (a.key < b.key ? -1 : Number(a.key > b.key)),
    activate: () => {},
  });
}

/** The one finding that the broker's overview cannot report, because only a leader answers it. */
export const noLeader = {
  severity: 'critical',
  kind: 'state',
  message: 'the cluster has no leader, and serves no client',
} as const;
