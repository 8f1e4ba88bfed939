/**
 * Passes SIGTERM on to everything that a runner has started. Parts stay in the runner's process
 * group, so that Ctrl-C reaches them, and a signal to the runner alone would leave them running.
 */
import { readdirSync, readFileSync } from 'node:fs'

/** Applies until the result is disposed of. */
export function stopDescendantsOnSigterm(): Disposable {
  function stop(): void {
    // The runner ends too, before it can record the interrupted parts as failed.
    for (const pid of [...descendantsOf(process.pid), process.pid]) {
      try {
        process.kill(pid, 'SIGTERM')
      } catch {
        // It has ended meanwhile.
      }
    }
  }

  process.once('SIGTERM', stop)
  return { [Symbol.dispose]: () => process.off('SIGTERM', stop) }
}

function descendantsOf(root: number): number[] {
  const pids = readdirSync('/proc').map(Number).filter(Number.isInteger)
  const children = Map.groupBy(pids, parentOf)
  const below = (pid: number): number[] =>
    (children.get(pid) ?? []).flatMap((child) => [child, ...below(child)])

  return below(root)
}

function parentOf(pid: number): number | undefined {
  try {
    return Number(/^PPid:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1])
  } catch {
    return undefined
  }
}
