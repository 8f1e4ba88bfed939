/** Stands in for a node's BIRD, behind the real BGP driver. */
import type { Bird } from '../../agent/src/networks/bgp/bird.ts'

/** A BIRD that keeps its configuration while the agent restarts. */
export interface FakeBird extends Bird {
  /** "DESTINATION via NEXT_HOP", sorted. */
  announced(): readonly string[]
}

/** Its sessions are established as soon as they are configured. */
export function createFakeBird(): FakeBird {
  let loaded = ''
  return {
    async ensure(config) {
      loaded = config
      const names = Array.from(config.matchAll(/^protocol bgp (\w+)/gm), ([, name]) => name!)
      return new Map(names.map((name) => [name, { isEstablished: true, error: '' }]))
    },
    async remove() {
      loaded = ''
    },
    announced: () =>
      Array.from(
        loaded.matchAll(/route (\S+) .*next_hop = ([^;]+)/g),
        ([, to, via]) => `${to} via ${via}`,
      ).sort(),
  }
}
