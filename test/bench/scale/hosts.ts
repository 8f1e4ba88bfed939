/** Controls the processes that simulate nodes in the scale benchmark. */
import { fork } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { until } from '../../programs/index.ts'
import type { SessionsOrder, SessionsReport } from './sessions.ts'

/** Hosts that one process of clients has. */
const HOSTS_PER_PROCESS = 5_000
/** Else it walks over all its hosts every two seconds, on the cores of the coordinators. */
const COLLECTOR = ['--external-memory-accounted-in-global-limit']

/** The hosts of all processes. */
export interface Sessions {
  dial(): void
  /** How often they have dialled beyond once each. */
  spareAttempts(): number
  /** How many connections they have made. */
  handshakes(): number
  /** Longest time that a process of hosts stood still; from 4.5 s on they may be judged offline. */
  stillMs(): number
  /** Why sessions have ended, one for each process in which any has. */
  lastEnds(): readonly string[]
  /** Resolves to the elapsed time once all nodes have reconnected. */
  connected(): Promise<number>
  stop(): void
}

/** Hosts in processes of their own; they dial when told. */
export async function makeSessions(
  hosts: number,
  order: Omit<SessionsOrder, 'from' | 'to'>,
): Promise<Sessions> {
  const reports: SessionsReport[] = []
  const children = Array.from({ length: Math.ceil(hosts / HOSTS_PER_PROCESS) }, (_, index) => {
    const from = index * HOSTS_PER_PROCESS
    const to = Math.min(hosts, from + HOSTS_PER_PROCESS)
    const script = fileURLToPath(new URL('./sessions.ts', import.meta.url))
    const child = fork(script, [JSON.stringify({ ...order, from, to })], { execArgv: COLLECTOR })
    process.once('exit', () => child.kill('SIGKILL'))
    child.on('message', (report) => {
      reports[index] = report as SessionsReport
    })

    return child
  })

  await until(
    'the hosts to be made',
    () => (children.every((_, index) => reports[index]?.ready) ? true : undefined),
    600_000,
  )

  const sumOf = (key: 'attempts' | 'connected' | 'handshakes' | 'welcomes') =>
    reports.reduce((sum, one) => sum + one[key], 0)

  let welcomesBefore = 0
  return {
    dial() {
      for (const child of children) child.send('dial')
    },
    spareAttempts: () => sumOf('attempts') - hosts,
    handshakes: () => sumOf('handshakes'),
    stillMs: () => Math.max(...reports.map(({ stillMs }) => stillMs)),
    lastEnds: () => reports.map(({ lastEnd }) => lastEnd).filter(Boolean),
    async connected() {
      const began = performance.now()
      // A process that is busy with thousands of ends has not told of them yet.
      const areNew = () => sumOf('welcomes') >= welcomesBefore + hosts
      const areAll = () => (areNew() && sumOf('connected') === hosts) || undefined
      await until('every node to be connected', areAll, 300_000).catch((cause) => {
        throw new Error(`the simulated nodes last reported ${JSON.stringify(reports)}`, { cause })
      })
      welcomesBefore = sumOf('welcomes')
      return performance.now() - began
    },
    stop() {
      for (const child of children) child.kill('SIGKILL')
    },
  }
}
