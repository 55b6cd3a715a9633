/** Checks that the alert rules use only existing metrics and labels. */
import { describe, expect, test } from 'vitest';
import { readAlerts } from '../../scripts/reference/metrics.ts';
import { type MetricDefinition, metricCatalogue } from '../../src/base/core/metric-catalogue.ts';

const catalogue: Readonly<Record<string, MetricDefinition>> = metricCatalogue;
const rules = readAlerts();

/**
 * Returns the Skep metrics in an expression, with their selector labels. Histogram series are mapped to their metric.
 */
function used(expr: string): { readonly name: string; readonly labels: string[] }[] {
  return [...expr.matchAll(/\b((?:skep|process|nodejs)_\w+)(?:\{([^}]*)\})?/g)].map(
    ([, name = '', selector = '']) => ({
      name: name in catalogue ? name : name.replace(/_(bucket|sum|count)$/, ''),
      labels: [...selector.matchAll(/(\w+)\s*[=!]/g)].map(([, label = '']) => label),
    }),
  );
}

/** Returns the unknown metrics and labels in an expression. */
function faults(expr: string): string[] {
  return used(expr).flatMap(({ name, labels }) => {
    const metric = catalogue[name];
    if (metric === undefined) return [`${name} is no metric`];
    const known = [...metric.labels, 'job', 'instance', 'cluster'];
    return labels.filter((label) => !known.includes(label)).map((label) => `${name} has no label ${label}`);
  });
}

describe('the alerts', () => {
  test.each(rules)('$alert uses only existing metrics', ({ expr }) => {
    expect(faults(expr)).toEqual([]);
    expect(used(expr).length + Number(/\bup\{/.test(expr))).toBeGreaterThan(0);
  });

  test.each(rules)('$alert has a severity, summary and description', ({ labels, annotations }) => {
    expect(['warning', 'critical']).toContain(labels.severity);
    expect(annotations.summary).toMatch(/^\S.*[^.]$/);
    expect(annotations.description).toMatch(/\.$/);
  });

  test.each([
    ['skep_brain_wating > 0', 'skep_brain_wating is no metric'],
    ['skep_brain_passes_total{result="failed"}', 'skep_brain_passes_total has no label result'],
  ])('catches %s', (expr, fault) => {
    expect(faults(expr).join()).toBe(fault);
  });
});
