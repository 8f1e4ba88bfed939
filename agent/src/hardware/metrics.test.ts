import { expect, it } from 'vitest'
import { cpuBusySeconds } from './metrics.ts'

it('the CPU busy time is averaged over all CPUs, without counting guest time twice', () => {
  const stat = [
    'cpu  1000 100 400 90000 7000 20 80 5 600 0',
    'cpu0 500 50 200 45000 3500 10 40 5 300 0',
    'cpu1 500 50 200 45000 3500 10 40 0 300 0',
    'intr 12345 0 0',
  ]

  expect(cpuBusySeconds(stat.join('\n'))).toBe(8)
  expect(cpuBusySeconds('')).toBeUndefined()
})
