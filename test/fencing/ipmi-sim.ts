/** A BMC on loopback: OpenIPMI's ipmi_sim, whose chassis control runs shell commands. */
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { freePort } from '@keelson/shared/testing'
import { type Program, start, until } from '../programs/index.ts'

/** Of the account "fencer". */
export const IPMI_PASSWORD = "s3cret;$x'y"
/** The product serial number in the FRU. */
export const IPMI_SERIAL = 'SN-0042'

/** Shell commands that run in the BMC's directory. */
export interface Chassis {
  readonly isOn: string
  readonly powerOn: string
  readonly powerOff: string
}

/** A running BMC. */
export interface IpmiSim extends AsyncDisposable {
  readonly address: string
  readonly program: Program
}

/** The server is off while the file "off" exists. */
const FILE_CHASSIS: Chassis = { isOn: '[ ! -e off ]', powerOn: 'rm -f off', powerOff: 'touch off' }

/** Starts a BMC that reports `uuid` in the byte order in which it is written. */
export async function startIpmiSim(
  directory: string,
  uuid: string,
  chassis: Partial<Chassis> = {},
): Promise<IpmiSim> {
  const port = await freePort()
  const file = (name: string): string => join(directory, name)
  const guid = uuid.replaceAll('-', '')
  const { isOn, powerOff, powerOn } = { ...FILE_CHASSIS, ...chassis }
  const script = `#!/bin/sh
cd '${directory}'
case "$*" in
'get power') if ${isOn}; then echo power:1; else echo power:0; fi ;;
'set power 0') ${powerOff} ;;
'set power 1') ${powerOn} ;;
esac
`

  const lan = `name "bmc"
set_working_mc 0x20
startlan 1
  addr 127.0.0.1 ${port}
  priv_limit admin
  guid ${guid}
endlan
chassis_control "${file('chassis')}"
user 2 true "fencer" "${IPMI_PASSWORD}" operator 10 md5
`

  const fru = fruBytes()
  const commands = `mc_setbmc 0x20
mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02
mc_set_guid 0x20 ${guid}
mc_add_fru_data 0x20 0 ${fru.length} data ${fru.join(' ')}
mc_enable 0x20
`

  await mkdir(directory, { recursive: true })
  await writeFile(file('chassis'), script, { mode: 0o755 })
  await writeFile(file('lan.conf'), lan)
  await writeFile(file('commands'), commands)

  const args = ['-n', '-c', file('lan.conf'), '-f', file('commands'), '-s', directory]
  const program = start('/usr/bin/ipmi_sim', args)
  const socket = `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`
  await until('ipmi_sim to listen', async () =>
    (await readFile('/proc/net/udp', 'utf8')).includes(socket) ? true : undefined,
  )

  return {
    address: `ipmi://127.0.0.1:${port}`,
    program,
    [Symbol.asyncDispose]: () => program.stop('SIGKILL'),
  }
}

/** A FRU header and a product area of 24 bytes, whose fifth field is the serial number. */
function fruBytes(): number[] {
  const withChecksum = (bytes: readonly number[]): number[] => [
    ...bytes,
    -bytes.reduce((sum, byte) => sum + byte) & 0xff,
  ]

  const fields = ['Acme', '', '', '', IPMI_SERIAL, '', ''].flatMap((text) => [
    0xc0 + text.length,
    ...Buffer.from(text),
  ])

  return [...withChecksum([1, 0, 0, 0, 1, 0, 0]), ...withChecksum([1, 3, 0, ...fields, 0xc1, 0])]
}
