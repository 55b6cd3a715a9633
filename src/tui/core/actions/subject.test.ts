import { expect, test } from 'vitest';
import { problemText } from './subject.ts';

test('problemText appends the hint to the message, if there is one', () => {
  expect(problemText({ message: 'no such LRP' })).toBe('no such LRP');
  expect(problemText({ message: 'no such LRP', hint: ':lrps' })).toBe('no such LRP: :lrps');
});
