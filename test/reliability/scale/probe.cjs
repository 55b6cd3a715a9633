// Preloaded into a process under test. On SIGURG it collects garbage and writes its live memory to /run.
const { writeFileSync } = require('node:fs');

process.on('SIGURG', () => {
  globalThis.gc();
  const { heapUsed, external } = process.memoryUsage();
  writeFileSync(`/run/skep/heap-${process.pid}`, String(heapUsed + external));
});
