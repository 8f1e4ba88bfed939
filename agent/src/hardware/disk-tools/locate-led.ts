/**
 * Controls a disk bay's locate LED through one of three sysfs files, or with `ledctl` for
 * controllers that the kernel does not support.
 */
import { writeFile } from 'node:fs/promises'
import { KeelsonError } from '@keelson/shared/errors'
import { type CommandRunner, findTool } from '@keelson/shared/exec'
import type { PhysicalDisk } from '@keelson/shared/model'
import { wrapSystemErrors } from '../../storage/pools/index.ts'
import type { SysReader } from '../index.ts'

const LEDCTL = 'ledctl'

/** The file that lights a disk's bay; undefined where the kernel has none. */
export function ledFile(reader: SysReader, { bay, paths }: PhysicalDisk): string | undefined {
  if (bay === undefined) return undefined

  const { enclosure, slot } = bay
  const places = enclosure
    ? [`/sys/class/enclosure/${enclosure}/${slot}/locate`]
    : [
        ...paths.map(
          ({ pciAddress }) => `/sys/class/leds/${pciAddress}:enclosure:locate/brightness`,
        ),
        `/sys/bus/pci/slots/${slot}/attention`,
      ]

  return places.find((path) => reader.exists(path))
}

/**
 * Names the LED of a disk: the kernel's file, or the disk's device for `ledctl`. Raises
 * FAILED_PRECONDITION, with what helps to find the disk by hand, when there is neither.
 */
export async function findLed(reader: SysReader, disk: PhysicalDisk): Promise<string> {
  const file = ledFile(reader, disk)
  if (file !== undefined) return file
  if (reader.live && (await findTool(LEDCTL))) return `/dev/${disk.kernelName}`

  const { bay, kernelName, serial } = disk

  // An enclosure names its slots in its own words, such as "Slot 03".
  const slot = bay && (/^\d/.test(bay.slot) ? `bay ${bay.slot}` : bay.slot)
  const place = slot ?? `the bay of ${kernelName}`
  const known = serial ? `the disk's serial number is ${serial}` : 'the disk has no serial number'
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `${place} of this node has no LED the kernel can light; ${known}`,
    { details: ['install the Debian package ledmon to support more controllers'] },
  )
}

/** Lights the LED of that name, or puts it out. */
export async function setLed(
  { hostPath }: SysReader,
  runner: CommandRunner,
  led: string,
  isLit: boolean,
): Promise<void> {
  if (led.startsWith('/sys/')) {
    return wrapSystemErrors(`${isLit ? 'light' : 'turn off'} the LED ${led}`, () =>
      writeFile(hostPath(led), isLit ? '1' : '0'),
    )
  }

  // Without the option it puts out all others.
  const args = ['--listed-only', `${isLit ? 'locate' : 'locate_off'}=${led}`]
  await runner.run({ file: LEDCTL, args, timeoutMs: 30_000, failureCode: 'FAILED_PRECONDITION' })
}
