/** Prints what an operator sees during an outage, and checks that every screen announces the failover. */
import { setTimeout as sleep } from 'node:timers/promises';
import { run } from '../../kit/e2e-cluster.ts';
import { eventually } from '../../kit/wait.ts';
import { rigName, rigScript, shell } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';

const intervalMs = 4_000;
const headline = /h\d is down\. \S+ fails over to h\d/;

const tmux = async (...words: string[]): Promise<string> =>
  (await run('tmux', ['-u', '-L', `outage-${rigName}`, ...words], { deadlineMs: 30_000 })).stdout;

const capturePage = (session: string): Promise<string> => tmux('capture-pane', '-p', '-t', session);

async function openUi(session: string, host: string, application: string): Promise<void> {
  const command = `RIG=${rigName} ${rigScript} exec ${host} skep ui`;
  await tmux('new', '-d', '-s', session, '-x', '80', '-y', '24', command);

  await eventually('the terminal UI opens', async () => {
    const page = await capturePage(session);
    if (!page.includes(application)) throw new Error(page);
  });
}

export async function recordScreens(
  notes: Notes,
  host: string,
  application: string,
  outage: () => Promise<void>,
): Promise<void> {
  const commands = ['skep status', `skep why ${application}`, 'skep apps'];
  const screens = [
    { title: 'the first page', read: () => capturePage('first') },
    { title: 'the ! page', read: () => capturePage('problems') },
    ...commands.map((title) => ({ title, read: async () => (await shell(host, `${title} 2>&1`)).stdout })),
  ];
  const announced = new Set<string>();
  let isOver = false;

  async function printScreens(): Promise<void> {
    for (const { title, read } of screens) {
      const text = await read();
      notes.say(`screen: ${title}\n${text.trimEnd()}`);
      if (headline.test(text)) announced.add(title);
    }
  }

  async function printUntilOver(): Promise<void> {
    while (!isOver) {
      await sleep(intervalMs);
      await printScreens();
    }
  }

  try {
    for (const session of ['first', 'problems']) await openUi(session, host, application);
    await tmux('send', '-t', 'problems', '!');
    await Promise.all([
      outage().finally(() => {
        isOver = true;
      }),
      printUntilOver(),
    ]);
  } finally {
    await tmux('kill-server');
  }

  for (const { title } of screens) notes.holds(`${title} announces the failover`, announced.has(title));
}
