// Preloaded into a process under test. On SIGVTALRM it collects garbage and writes its live memory to /run.
const { writeFileSync } = require('node:fs');
const { getHeapSpaceStatistics } = require('node:v8');

process.on('SIGVTALRM', () => {
  // A single collection can leave about 15 MB of garbage in a busy agent.
  globalThis.gc();
  globalThis.gc();

  // V8 keeps compiling and discarding code, which says nothing about leaks.
  const bytes = getHeapSpaceStatistics()
    .filter((space) => !/code|trusted/.test(space.space_name))
    .reduce((sum, space) => sum + space.space_used_size, process.memoryUsage().external);
  writeFileSync(`/run/skep/heap-${process.pid}`, String(bytes));
});
