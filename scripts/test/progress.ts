/** A Vitest reporter that prints progress, and each failure immediately. */
import { relative } from 'node:path';
import type { Reporter, TestCase, TestModule, TestSpecification } from 'vitest/node';

const everyMs = 20_000;

/** Keeps both ends, because a failed command prints its error last. */
const shortened = (text: string): string =>
  text.length <= 800 ? text : `${text.slice(0, 300)}\n[…]\n${text.slice(-500)}`;

export default class Progress implements Reporter {
  readonly #running = new Set<TestModule>();
  #ended = 0;
  #timer: NodeJS.Timeout | undefined;

  onTestRunStart(files: readonly TestSpecification[]): void {
    const began = performance.now();
    console.log(`==> ${files.length} files of tests. The last ones start real clusters, and take longest.`);
    this.#timer = setInterval(() => {
      const minutes = ((performance.now() - began) / 60_000).toFixed(1);
      const names = [...this.#running].map(({ moduleId }) => moduleId.replace(/^.*\/|\.test\.ts$/g, ''));
      console.log(`${minutes.padStart(6)} min  ${this.#ended} of ${files.length} files  ${names.join(', ')}`);
    }, everyMs).unref();
  }

  onTestModuleStart(file: TestModule): void {
    this.#running.add(file);
  }

  onTestModuleEnd(file: TestModule): void {
    this.#running.delete(file);
    this.#ended++;
  }

  onTestCaseResult(test: TestCase): void {
    const result = test.result();
    if (result.state !== 'failed') return;
    const reason = shortened(result.errors[0]?.message ?? '');
    console.log(`FAIL ${relative('.', test.module.moduleId)}: ${test.fullName}: ${reason}`);
  }

  onTestRunEnd(): void {
    clearInterval(this.#timer);
  }
}
