/**
 * The baseline of the lab benchmarks: the commands that an operator would run on the same nodes.
 * Its volumes use a separate volume group and disk.
 */
import type { Lab, LabHost } from '../index.ts'

/** Size of every volume that is measured. */
export const VOLUME_BYTES = 64 * 2 ** 20

const GROUP = 'byhand'
/** Far from what Keelson gives out. */
const FIRST_MINOR = 5_000
const FIRST_PORT = 17_000

/** Makes the thin pools that `createByHand` needs. */
export async function prepareByHand(lab: Lab): Promise<void> {
  await eachHost(lab, (host) =>
    host.ok(`
      modprobe drbd
      vgcreate --quiet ${GROUP} ${host.disk('d2')}
      lvcreate --quiet --type thin-pool --size 2G --name thin ${GROUP}`),
  )
}

/** Makes replicated volumes with these numbers, one after another on each of the two hosts. */
export async function createByHand(lab: Lab, numbers: readonly number[]): Promise<void> {
  const [first, second] = lab.hosts as readonly [LabHost, LabHost]
  const configurations = numbers.map((number) => configurationOf([first, second], number))
  const create = numbers.map(
    (number) => `
    lvcreate --quiet --yes --virtualsize ${VOLUME_BYTES}b --thinpool thin --name v${number} ${GROUP}
    drbdadm --config-file /run/v${number}.conf create-md --force v${number}
    drbdadm --config-file /run/v${number}.conf up v${number}`,
  )

  const begin = numbers.map(
    (number) => `
    drbdadm --config-file /run/v${number}.conf wait-connect v${number}
    drbdadm --config-file /run/v${number}.conf new-current-uuid --clear-bitmap v${number}/0
    until drbdadm --config-file /run/v${number}.conf dstate v${number} | grep -qx UpToDate/UpToDate
    do sleep 0.05; done`,
  )

  const write = numbers.map(
    (number, index) => `cat >/run/v${number}.conf <<'END'\n${configurations[index]}END\n`,
  )

  const script = (lines: readonly string[]) => `set -e\n${write.join('')}${lines.join('')}`
  await Promise.all([
    first.ok(script([...create, ...begin]), LONG),
    second.ok(script(create), LONG),
  ])
}

/** Makes a volume of `createByHand` writable on a node. */
export async function promoteByHand(host: LabHost, number: number): Promise<void> {
  await host.ok(`drbdadm --config-file /run/v${number}.conf primary v${number}`)
}

/** Removes what `createByHand` made. */
export async function removeByHand(lab: Lab, numbers: readonly number[]): Promise<void> {
  const remove = numbers.map(
    (number) => `
    drbdsetup down v${number}
    lvremove --quiet --yes ${GROUP}/v${number}`,
  )

  await eachHost(lab, (host) => host.ok(`set -e\n${remove.join('')}`, LONG))
}

/** For scripts that do something to many volumes. */
export const LONG = { timeoutMs: 1_200_000 } as const

/** The command that takes a snapshot of such a volume on one host while its writes wait. */
export function snapshotByHand(number: number, snapshot: number): string {
  // LVM would wait for ever to read from the replicated device.
  const config = `--config 'devices { global_filter=["r|^/dev/drbd.*|"] }'`
  const name = `--name v${number}-${snapshot}`
  return `lvcreate --quiet --yes ${config} --snapshot ${name} ${GROUP}/v${number}`
}

/** Minor of the volume's device. */
export function minorOf(number: number): number {
  return FIRST_MINOR + number
}

async function eachHost(lab: Lab, act: (host: LabHost) => Promise<unknown>): Promise<void> {
  await Promise.all(lab.hosts.map(act))
}

function configurationOf(hosts: readonly LabHost[], number: number): string {
  const sides = hosts.map(
    ({ name, address }) => `
  on ${name} {
    address ${address}:${FIRST_PORT + number};
    volume 0 {
      device minor ${minorOf(number)};
      disk /dev/${GROUP}/v${number};
      meta-disk internal;
    }
  }`,
  )

  return `global { usage-count no; }\nresource v${number} {${sides.join('')}\n}\n`
}
