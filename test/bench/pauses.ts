/** Measures a coordinator's event loop stalls. */
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Measured } from './figures.ts'

/** Watches the programs that are started with `environment`. */
export interface PauseWatch {
  readonly environment: Readonly<Record<string, string>>
  /** The longest since a moment in epoch milliseconds; shorter ones than 20 ms are not seen. */
  longest(during: string, since: number): Promise<Measured>
  /** The same of its port's thread, which serves sockets meanwhile; undefined without one. */
  longestOfPortMs(since: number): Promise<number | undefined>
  /** The same of single collections of garbage, in milliseconds of the clock. */
  longestCollectionMs(since: number): Promise<number>
}

/** A watch whose notes are in `directory`. */
export function watchPauses(directory: string): PauseWatch {
  const file = join(directory, 'pauses')
  const preload = new URL('./pause-watch.ts', import.meta.url)
  return {
    environment: { BENCH_PAUSES: file, NODE_OPTIONS: `--import=${preload}` },
    async longest(during, since) {
      const value = await longestIn(file, since)
      const name = `longest pause of the coordinator, ${during}`
      return { name, value, unit: 'ms', better: 'lower', goal: 100 }
    },
    longestOfPortMs: async (since) =>
      existsSync(`${file}.port`) ? longestIn(`${file}.port`, since) : undefined,
    longestCollectionMs: (since) => longestIn(`${file}.garbage`, since),
  }
}

async function longestIn(file: string, since: number): Promise<number> {
  const lines = (await readFile(file, 'utf8').catch(() => '')).split('\n')
  const pauses = lines.map((line) => line.split(' ').map(Number)).filter(([at]) => at! > since)
  return pauses.reduce((most, [, ms = 0]) => Math.max(most, ms), 20)
}
