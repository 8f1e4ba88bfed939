import { describe, expect, it } from 'vitest'
import { createPseudonymizer } from './pseudonyms.ts'
import { createRedactor } from './redactor.ts'
import { trimFile } from './trim.ts'

const veil = createPseudonymizer('key')

describe('a pseudonym', () => {
  it('keeps the format of the original, and is stable for the same input and key', () => {
    const serial = veil.word('WD-WCC4E1')
    expect(serial).toMatch(/^[A-Z]{2}-[A-Z]{3}\d[A-Z]\d$/)
    expect(serial).not.toBe('WD-WCC4E1')
    expect(veil.word('wd_wcc4e1')).toBe(serial.toLowerCase().replace('-', '_'))
    expect(createPseudonymizer('another').word('WD-WCC4E1')).not.toBe(serial)
  })
  it('keeps the common prefix of adjacent MAC addresses', () => {
    const ports = ['b8:ce:f6:00:00:10', 'b8:ce:f6:00:00:11'].map((mac) => veil.hex(mac, 6))
    expect(ports[0]).toMatch(/^b8:ce:f6:/)
    expect(ports[0]?.slice(0, -1)).toBe(ports[1]?.slice(0, -1))
    expect(veil.hex('b8cef6000010', 6)).toBe(ports[0]?.replaceAll(':', ''))
  })
  it.each(['10.0.12.255', '192.168.1.100', 'fe80::1:2ff'])(
    'for the IP address %s is itself a valid IP address',
    (address) => {
      const veiled = veil.ip(address)
      expect(veiled).toHaveLength(address.length)
      expect(veiled.split(/[.:]/)[0]).toBe(address.split(/[.:]/)[0])
      for (const group of veiled.split('.')) expect(Number(group) > 255).toBe(false)
    },
  )
})

describe('a redactor', () => {
  const redact = createRedactor(
    new Map([
      ['s6na 001', 'word'],
      ['n1', 'name'],
    ]),
    veil,
  )

  it('replaces a serial number even where it is hex-encoded or has underscores for spaces', () => {
    const serial = veil.word('S6NA 001')
    expect(redact('by-id/nvme-X_S6NA_001-part1')).toBe(
      `by-id/nvme-X_${serial.replace(' ', '_')}-part1`,
    )

    const code = (text: string) => Buffer.from(text).toString('hex')
    expect(redact(`nvme.144d-${code('S6NA 001')}-00`)).toBe(`nvme.144d-${code(serial)}-00`)
  })
  it('replaces a name only as a whole word', () => {
    expect(redact('nvme0n1 on n1.example')).toBe(`nvme0n1 on ${veil.word('n1')}.example`)
  })
})

describe('a file in a hardware recording', () => {
  const trimmed = (path: string, text: string) => trimFile(path, Buffer.from(text)).toString()
  it('omits passwords on the kernel command line', () => {
    expect(trimmed('/proc/cmdline', 'ro admin_password=hush')).toBe('ro admin_password=(hidden)')
  })
  it('keeps only the disk mounts of the mount table', () => {
    const disk = '25 1 8:2 / / rw - ext4 /dev/sda2 rw'
    const share = '30 1 0:50 / /mnt rw - nfs files.example:/export rw'
    expect(trimmed('/proc/1/mountinfo', `${disk}\n${share}\n`)).toBe(disk)
  })
  it('omits the tunnel keys and private keys of the Open vSwitch database', () => {
    const row = { name: 'gre0', type: 'gre', options: ['map', [['psk', 'hush']]] }
    const log = `OVSDB JSON 9 0\n{"name":"Open_vSwitch"}\nOVSDB JSON 9 0\n`
    const slim = trimmed(
      '/etc/openvswitch/conf.db',
      log + JSON.stringify({ _date: 1, Interface: { a: row }, SSL: { b: { private_key: 'k' } } }),
    )

    expect(slim).toBe(
      'OVSDB JSON 9 0\n{}\nOVSDB JSON 9 0\n{"Interface":{"a":{"name":"gre0","type":"gre"}}}',
    )
  })
})
