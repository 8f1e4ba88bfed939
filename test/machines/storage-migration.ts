/** For storage migration tests: checks the guest in blocks.s, and kills the agent at a step. */
import { expect } from 'vitest'

/** What the guest has written. */
export interface Blocks {
  readonly count: number
  readonly boots: number
}

const SECTOR_BYTES = 512

/** Fails if a block is missing. `read` returns the guest's disk, which it is still writing. */
export async function readBlocks(read: () => Promise<Buffer>): Promise<Blocks> {
  // The second read begins after all blocks up to the last one of the first were written.
  const count = Math.floor((await read()).findLastIndex((byte) => byte !== 0) / SECTOR_BYTES)
  const disk = await read()
  const numbers = Array.from({ length: count }, (_, index) => index + 1)
  expect(
    numbers.filter((one) => disk.readUInt32LE(one * SECTOR_BYTES) !== one),
    'missing blocks',
  ).toEqual([])

  return {
    count,
    boots: new Set(numbers.map((one) => disk.readUInt32LE(one * SECTOR_BYTES + 4))).size,
  }
}

/** Waits until the guest has written more blocks. */
export async function untilWriting(read: () => Promise<Buffer>): Promise<Blocks> {
  const { count } = await readBlocks(read)
  await expect
    .poll(async () => (await readBlocks(read)).count, { interval: 1_000 })
    .toBeGreaterThan(count)

  return readBlocks(read)
}

/**
 * A wrapper of virsh. If the file `trigger` holds "before WORD" or "after WORD", it kills the agent
 * at its next command with that word, and removes the file. "refuse WORD" fails that command.
 */
export function killingVirsh(trigger: string): string {
  return `#!/bin/bash
[ $# = 3 ] || exec /usr/bin/virsh "$@"
exec /usr/bin/virsh "$@" < <(while IFS= read -r line; do
  if [ -e ${trigger} ] && read -r when word <${trigger} && [[ $line = *"$word"* ]]; then
    if [ $when = refuse ]; then rm ${trigger}; printf '%s\\n' "\${line/$word/--refused}"; continue; fi
    kill -STOP $PPID
    [ $when = before ] || /usr/bin/virsh "$@" "$line" >/dev/null </dev/null
    rm ${trigger}; kill -KILL $PPID; exit
  fi
  printf '%s\\n' "$line"
done)
`
}
