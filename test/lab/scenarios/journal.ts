/**
 * A client that writes numbered records to a volume with O_SYNC. It reports each completed write
 * to the test, so the list of acknowledged writes survives a power cut of its node.
 */
import { expect } from 'vitest'
import { openShells } from '../drbd/shells.ts'
import type { LabHost } from '../index.ts'

/** Record n is at offset 512 n. The writer ends at its first I/O error. */
const WRITER = `use Fcntl; $| = 1; my ($path, $n, $pause) = @ARGV;
  sysopen(my $file, $path, O_WRONLY | O_SYNC) or die;
  while (sysseek($file, 512 * $n, 0) && syswrite($file, sprintf("\\nrecord %08d\\n", $n))) {
    print $n++, "\\n";
    select(undef, undef, undef, $pause);
  }`

/** A new writer skips this many numbers, which its predecessor may have used unreported. */
const GAP = 200

/** The writes to one volume, on whichever node it is attached. */
export interface Journal {
  readonly volume: string
  /** Numbers of all acknowledged records. */
  readonly acknowledged: readonly number[]
  /** Checks that the node reads every acknowledged record, then writes more there. */
  start(host: LabHost): Promise<void>
  /** Ends the writer on a node, and unmounts the volume. */
  stop(host: LabHost): Promise<void>
  /** Waits for further acknowledged writes. */
  progress(): Promise<void>
  /** The longest time between two acknowledgements during a change, which the writer survives. */
  measureStallMs(change: () => Promise<unknown>): Promise<number>
  /** Checks that an attached volume, such as a restored copy, has these records. */
  expectRecords(host: LabHost, volume: string, numbers: readonly number[]): Promise<void>
}

/** With `isMounted` the records are in a file; the volume must have a file system. */
export function createJournal(volume: string, isMounted: boolean, pauseSeconds = 0.25): Journal {
  const acknowledged: number[] = []
  const acknowledgedAt: number[] = []
  const closers = new Map<string, () => void>()
  const device = (name: string) => `/run/keelson/volumes/${name}`
  const pathOf = (name: string) => (isMounted ? `/mnt/${name}/journal` : device(name))
  const mount = (name: string) =>
    isMounted ? `mount --mkdir ${device(name)} /mnt/${name} && touch ${pathOf(name)}` : 'true'

  const unmount = (name: string) => `! grep -q ' /mnt/${name} ' /proc/mounts || umount /mnt/${name}`
  const journal: Journal = {
    volume,
    acknowledged,
    async start(host) {
      await journal.expectRecords(host, volume, [...acknowledged])
      await host.ok(mount(volume))

      const shells = await openShells(host)
      closers.set(host.name, shells.close)

      let rest = ''

      const onData = (data: string) => {
        const lines = (rest + data).split('\n')
        rest = lines.pop() ?? ''
        acknowledged.push(...lines.map(Number))
        acknowledgedAt.push(...lines.map(() => performance.now()))
      }

      const first = Math.max(0, ...acknowledged) + GAP
      const command = `perl -e '${WRITER}' ${pathOf(volume)} ${first} ${pauseSeconds}`
      await shells.follow(command, onData, () => undefined)
      await journal.progress()
    },
    async stop(host) {
      await host.waitFor(`! pkill -KILL -f '^perl .* ${pathOf(volume)} '`)
      await host.waitFor(unmount(volume))
      closers.get(host.name)?.()
    },
    async progress() {
      const before = acknowledged.length
      await expect.poll(() => acknowledged.length, { interval: 100 }).toBeGreaterThan(before + 1)
    },
    async measureStallMs(change) {
      await journal.progress()
      const first = acknowledgedAt.length - 1
      await change()
      await journal.progress()

      const times = acknowledgedAt.slice(first)
      return Math.max(...times.slice(1).map((time, index) => time - times[index]!))
    },
    async expectRecords(host, name, numbers) {
      const bytes = 512 * (Math.max(0, ...numbers) + 1)
      const text = await host.ok(`${mount(name)} || exit 1
        head -c ${bytes} ${pathOf(name)} | tr -d '\\0'; ${unmount(name)}`)

      const found = new Set(text.match(/(?<=^record )\d+/gm)?.map(Number))
      const missing = numbers.filter((number) => !found.has(number))
      expect(missing, `acknowledged writes that ${name} lacks on ${host.name}`).toEqual([])
    },
  }

  return journal
}
