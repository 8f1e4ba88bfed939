/** Rates and delays of repeated calls, and how they are printed. */

/** How many calls are under way at once. */
export const CONCURRENCY = [1, 16, 128]
/** How long each rate is measured. */
export const RUN_MS = Number(process.env.BENCH_MS ?? 5_000)

/** What a run of calls gave. */
export interface Rate {
  readonly perSecond: number
  readonly p50Ms: number
  readonly p99Ms: number
}

/** Runs `call` with `concurrency` under way for `durationMs`, after a warm-up a fifth as long. */
export async function rate(
  concurrency: number,
  durationMs: number,
  call: (index: number) => Promise<unknown>,
): Promise<Rate> {
  let index = 0

  const run = async (untilMs: number, delays: number[]) => {
    const worker = async () => {
      while (performance.now() < untilMs) {
        const began = performance.now()
        await call(index++)
        delays.push(performance.now() - began)
      }
    }

    await Promise.all(Array.from({ length: concurrency }, worker))
  }

  await run(performance.now() + durationMs / 5, [])

  const delays: number[] = []
  const began = performance.now()
  await run(began + durationMs, delays)

  const seconds = (performance.now() - began) / 1000
  delays.sort((a, b) => a - b)

  const at = (share: number) =>
    delays[Math.min(delays.length - 1, Math.floor(delays.length * share))]

  return { perSecond: delays.length / seconds, p50Ms: at(0.5) ?? 0, p99Ms: at(0.99) ?? 0 }
}

/** The middle one, or what is between the two in the middle. */
export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b)
  const middle = (sorted.length - 1) / 2
  return (sorted[Math.floor(middle)]! + sorted[Math.ceil(middle)]!) / 2
}

/** One line of the report. */
export function print(name: string, value: string): void {
  process.stdout.write(`${name.padEnd(52)} ${value}\n`)
}

/** How long something takes, in milliseconds. */
export async function timed(act: () => unknown): Promise<number> {
  const began = performance.now()
  await act()
  return performance.now() - began
}
