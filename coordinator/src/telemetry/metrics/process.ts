/** The standard Prometheus process metrics. */
import { readdirSync } from 'node:fs'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import type { Metric } from './exposition.ts'

const delays = monitorEventLoopDelay({ resolution: 20 })

/** CPU, memory, files, and how long the event loop was held up since the last call. */
export function processMetrics(): readonly Metric[] {
  // Runs only once metrics are requested.
  delays.enable()
  const { system, user } = process.cpuUsage()
  const { heapUsed, rss } = process.memoryUsage()
  const longest = delays.max / 1e9
  delays.reset()

  const one = (name: string, help: string, value: number, type: Metric['type'] = 'gauge') => ({
    name,
    help,
    type,
    samples: [{ value }],
  })

  return [
    one('process_cpu_seconds_total', 'CPU time used.', (user + system) / 1e6, 'counter'),
    one('process_resident_memory_bytes', 'Memory in use.', rss),
    one(
      'process_start_time_seconds',
      'Unix time at which the process started.',
      Math.round(Date.now() / 1_000 - process.uptime()),
    ),
    one('process_open_fds', 'Open files and connections.', readdirSync('/proc/self/fd').length),
    one(
      'nodejs_heap_used_bytes',
      'JavaScript heap in use, including uncollected garbage.',
      heapUsed,
    ),
    one(
      'nodejs_eventloop_longest_delay_seconds',
      'Longest event loop stall since the last scrape.',
      longest,
    ),
  ]
}
