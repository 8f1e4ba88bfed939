/**
 * Checks the clients' history against the behavior of a single server. A change whose response was
 * lost may or may not have happened, until a read shows which.
 */

/** What is known of one volume. */
interface Known {
  /** Largest size that was acknowledged; 0 before the creation was. */
  acknowledgedBytes: bigint
  /** Largest size that was ever asked for. */
  askedBytes: bigint
  /** A client requested its removal; from then on it may be gone. */
  removing: boolean
  /** Its removal was acknowledged: from then on it is shown as going, or not at all. */
  removed: boolean
  /** A client has observed that it no longer exists. */
  gone: boolean
  /** Newest version of the record that anybody was shown. */
  seenVersion: bigint
}

/** What a read may answer, as of its beginning. */
export interface Expectation {
  check(found: Found | undefined): void
}

/** A volume as it was read. */
export interface Found {
  readonly sizeBytes: bigint
  readonly version: bigint
  /** Whether it says that it is being removed. */
  readonly leaving: boolean
}

/** Collects what is acknowledged, and judges what is read. */
export interface History {
  asks(name: string, sizeBytes: bigint): void
  acknowledges(name: string, sizeBytes: bigint): void
  asksToRemove(name: string): void
  acknowledgesRemoval(name: string): void
  /** To be called before a read is sent. */
  expect(name: string): Expectation
  /** Names that may be there. */
  names(): readonly string[]
  /** Something else that may not be. */
  accuse(violation: string): void
  readonly violations: readonly string[]
}

/** Nothing was asked for yet. */
export function createHistory(): History {
  const volumes = new Map<string, Known>()
  const violations: string[] = []

  const of = (name: string): Known => {
    const known = volumes.get(name) ?? {
      acknowledgedBytes: 0n,
      askedBytes: 0n,
      removing: false,
      removed: false,
      gone: false,
      seenVersion: 0n,
    }

    volumes.set(name, known)
    return known
  }

  return {
    violations,
    asks(name, sizeBytes) {
      const known = of(name)
      if (sizeBytes > known.askedBytes) known.askedBytes = sizeBytes
    },
    acknowledges(name, sizeBytes) {
      const known = of(name)
      if (sizeBytes > known.acknowledgedBytes) known.acknowledgedBytes = sizeBytes
    },
    asksToRemove(name) {
      of(name).removing = true
    },
    acknowledgesRemoval(name) {
      of(name).removed = true
    },
    expect(name) {
      const known = of(name)
      const before = { ...known }
      return {
        check(found) {
          const broken = (rule: string) => violations.push(`${name}: ${rule}`)
          if (found === undefined) {
            if (before.acknowledgedBytes > 0n && !known.removing) {
              broken('was acknowledged, and is not there')
            }

            if (before.removed) known.gone = true
            return
          }

          const { leaving, sizeBytes, version } = found
          if (before.gone) broken('was gone, and is there')
          if (before.removed && !leaving) broken('was removed, and does not know it')

          if (sizeBytes < before.acknowledgedBytes) {
            broken(`has ${sizeBytes} bytes, and ${before.acknowledgedBytes} were acknowledged`)
          }

          if (sizeBytes > known.askedBytes) {
            broken(`has ${sizeBytes} bytes, and nobody asked for more than ${known.askedBytes}`)
          }

          if (version < before.seenVersion) {
            broken(`is at version ${version}, and was shown at ${before.seenVersion}`)
          }

          if (version > known.seenVersion) known.seenVersion = version
        },
      }
    },
    accuse: (violation) => void violations.push(violation),
    names: () => [...volumes].flatMap(([name, { gone }]) => (gone ? [] : [name])),
  }
}
