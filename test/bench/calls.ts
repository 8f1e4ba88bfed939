/** Benchmarks empty calls: our server's overhead over a bare grpc-js server. */
import { join } from 'node:path'
import { BARE, type EmptyServer, OURS, withServers } from './empty-servers.ts'
import type { Measured, Note } from './figures.ts'
import { CONCURRENCY, median } from './measure.ts'
import { ROOT } from './versions.ts'

const BATCHES = 15

/** Measures both servers in turns. */
export async function benchCalls(note: Note): Promise<void> {
  await withServers([join(ROOT, BARE), join(ROOT, OURS)], async ([peer, ours]) => {
    for (const concurrency of CONCURRENCY) {
      const bare = await peer!.rate(concurrency)
      const own = await ours!.rate(concurrency)
      const name = `empty call, ${concurrency} at once`
      const more = { unit: '/s', better: 'higher' } as const
      note({ name: `${name}, bare grpc-js`, value: bare.perSecond, ...more })
      note({ name, value: own.perSecond, peer: bare.perSecond, ...more })
    }

    for (const concurrency of CONCURRENCY) {
      const [bare, own] = await costs([peer!, ours!], concurrency)
      note({ ...costOf(concurrency, own!), peer: bare! })
    }
  })
}

/**
 * What calls cost the servers of several versions: for each tree the figures of each of its
 * `processes`. All run at once and take turns of a fraction of a second, from their first call on:
 * of equal servers, one that was warmed up alone can take half as much again for as long as it
 * lives.
 */
export async function compareCalls(
  trees: readonly string[],
  processes: number,
): Promise<readonly (readonly (readonly Measured[])[])[]> {
  const scripts = Array.from({ length: processes }, () => trees.map((tree) => join(tree, OURS)))
  const found = scripts.flat().map((): Measured[] => [])
  await withServers(scripts.flat(), async (servers) => {
    await costs(servers, 16)

    for (const concurrency of CONCURRENCY) {
      for (const [index, cost] of (await costs(servers, concurrency)).entries()) {
        found[index]!.push(costOf(concurrency, cost))
      }
    }
  })

  return trees.map((_, at) => found.filter((_, index) => index % trees.length === at))
}

/** Medians of small batches in turns; who is first changes. */
async function costs(
  servers: readonly EmptyServer[],
  concurrency: number,
): Promise<readonly number[]> {
  const found = servers.map((): number[] => [])
  for (let batch = 0; batch < BATCHES; batch++) {
    for (const turn of servers.keys()) {
      const index = (turn + batch) % servers.length
      found[index]!.push(await servers[index]!.cpuMicroseconds(concurrency))
    }
  }

  return found.map(median)
}

function costOf(concurrency: number, value: number): Measured {
  const name = `empty call, ${concurrency} at once, CPU of the server`
  return { name, value, unit: 'µs', better: 'lower' }
}
