import { describe, expect, it } from 'vitest'
import { logText } from '../host/index.ts'
import { parseSurvey } from '../survey/fixture.ts'
import { renderSettings } from './agent-files.ts'
import { type Step, stepsToJoin } from './enrollment-steps.ts'
import { type Presence, preflight } from './preflight.ts'
import { type EnrollmentSurvey, enrollmentSections } from './survey.ts'

const DISKS = {
  blockdevices: [
    { name: 'sda', type: 'disk', size: 480, model: 'BOSS ', fstype: null, pttype: 'gpt' },
    { name: 'sdb', type: 'disk', size: '960', model: null, fstype: 'LVM2_member', pttype: null },
    { name: 'sr0', type: 'rom', size: 0 },
  ],
}

Object.assign(DISKS.blockdevices[0]!, {
  children: [{ name: 'sda1', type: 'part', size: 1, fstype: 'ext4', mountpoint: '/' }],
})

/** What the script prints on a good host. */
const GOOD = {
  clock: '1000500',
  os: 'Debian GNU/Linux 12',
  family: 'debian ',
  machine: 'x86_64',
  kernel: '6.1.0',
  name: 'Rack1_N2',
  systemd: 'yes',
  'free-opt': '1000',
  devices: JSON.stringify(DISKS),
}

const print = (pairs: Readonly<Record<string, string>>) =>
  Object.entries(pairs)
    .map(([name, value]) => `${name}\t${value}\n`)
    .join('')

function survey(changes: Readonly<Record<string, string>> = {}): EnrollmentSurvey {
  const times = [1_000_000, 1_001_000]
  const text = `${print({ ...GOOD, ...changes })}disk\tsda busy\ndisk\tsdb data`
  return parseSurvey(
    enrollmentSections([], () => times.shift()!),
    text,
  )
}

const agent = { file: '/dist/keelson-agent', digest: 'd1', sizeBytes: 100 }
const membership = {
  clusterId: 'c1',
  agent,
  machine: 'x86_64',
  presence: 'unknown' as Presence,
}

describe('inspecting a server before enrollment', () => {
  it('lists the disks and their contents', () => {
    expect(survey().disks).toMatchObject([
      { name: 'sda', sizeBytes: 480, model: 'BOSS', content: 'gpt, ext4 on /' },
      { name: 'sdb', sizeBytes: 960, model: '', content: 'LVM2_member' },
    ])
  })

  it.each([
    ['999000', -1_000],
    ['1000000', 0],
    ['1001000', 0],
    ['1003000', 2_000],
  ])(
    'reports a server clock that reads %s during a call from 1000000 to 1001000 ms as %d ms ahead',
    (clock, ms) => {
      expect(survey({ clock }).clockAheadMs).toBe(ms)
    },
  )
})

describe('the enrollment preflight', () => {
  it('passes on a suitable server', () => {
    expect(preflight(survey(), membership).filter(({ result }) => result !== 'ok')).toEqual([])
  })

  const cases: [changes: Record<string, string>, name: string, result: string, text: string][] = [
    [{ family: 'fedora ' }, 'system', 'warning', 'only Debian is tested'],
    [{ machine: 'aarch64' }, 'architecture', 'fails', 'aarch64, but the agent is built for x86_64'],
    [{ systemd: '' }, 'services', 'fails', 'systemd is not running'],
    [{ clock: '1006000' }, 'clock', 'warning', '5s ahead'],
    [{ clock: '800000' }, 'clock', 'fails', '3m20s behind'],
    [{ unreachable: '10.0.0.1:7443' }, 'coordinators', 'fails', '10.0.0.1:7443 not reachable'],
    [{ 'free-opt': '199' }, 'room', 'fails', '199B free in /opt, 200B needed'],
    [{ package: 'lvm2' }, 'tools', 'warning', 'missing: lvm2'],
    [{ module: 'drbd' }, 'kernel modules', 'warning', 'missing: drbd'],
    [{ drbd: '8.4.11' }, 'kernel modules', 'warning', 'install DRBD 9'],
    [{ drbd: '9.3.3' }, 'kernel modules', 'ok', 'all installed'],
    [{ listening: 'tcp *:7001' }, 'ports', 'warning', '7001'],
    [{ listening: 'tcp *:22' }, 'ports', 'ok', 'free'],
    [{ cluster: 'c2', node: 'n9' }, 'agent', 'fails', 'member n9 of another cluster, c2'],
    [{ cluster: 'c1', node: 'n9', running: 'yes' }, 'agent', 'ok', 'deleted member n9, running'],
  ]

  it.each(cases)(
    'on a server with %j gives the check "%s" the result "%s" and the message "%s"',
    (changes, name, result, text) => {
      const check = preflight(survey(changes), membership).find((each) => each.name === name)
      expect(check).toMatchObject({ result, text: expect.stringContaining(text) })
    },
  )

  const names: [what: string, cluster: string, presence: Presence, result: string][] = [
    ['an unused name', '', 'unknown', 'ok'],
    ['the name of a host that is online', '', 'online', 'fails'],
    ['the name of a node that is away, maybe this host', '', 'away', 'warning'],
    ['the name of the member itself', 'c1', 'online', 'ok'],
  ]

  it.each(names)(
    'accepts, warns about or refuses the node name as expected when given %s',
    (_, cluster, presence, result) => {
      const checks = preflight(survey({ cluster }), { ...membership, presence })
      expect(checks.find(({ name }) => name === 'name')).toMatchObject({ result })
    },
  )
})

it.each<[string, Presence, string, Step[]]>([
  ['', 'away', 'ok', ['revoke', 'token']],
  ['', 'online', 'fails', ['token']],
  ['', 'unknown', 'fails', ['token']],
  ['c1', 'away', 'ok', ['token']],
])(
  'enrolling a reinstalled server with the cluster ID "%s", whose node is %s, gives the name check the result "%s"',
  (cluster, presence, result, steps) => {
    const desired = {
      ...membership,
      presence,
      reinstalled: true,
      unit: '',
      settings: '',
      installPackages: false,
    }

    expect(preflight(survey({ cluster }), desired).at(-1)).toMatchObject({ name: 'name', result })
    expect(stepsToJoin(survey({ cluster }), desired)).toEqual([
      'agent',
      'service',
      ...steps,
      'start',
    ])
  },
)

describe('the enrollment steps', () => {
  const desired = { ...membership, unit: 'unit', settings: 'new', installPackages: true }
  const base64 = (text: string) => Buffer.from(text).toString('base64')
  const files = { digest: 'd1', unit: base64('unit'), settings: base64('new') }
  const member = { ...files, cluster: 'c1', running: 'yes' }
  const cases: [found: Record<string, string>, steps: Step[], presence?: Presence][] = [
    [{}, ['agent', 'service', 'token', 'start']],
    [{ package: 'lvm2' }, ['packages', 'agent', 'service', 'token', 'start']],
    [{ digest: 'd1' }, ['service', 'token', 'start']],
    [files, ['token', 'start']],
    [{ ...files, digest: 'd0' }, ['agent', 'token', 'start']],
    [member, [], 'online'],
    [{ ...member, digest: 'd0', settings: base64('old') }, [], 'online'],
    [{ ...member, running: '' }, ['start'], 'online'],
    [{ ...member, digest: '' }, ['agent', 'start'], 'online'],
    [{ ...member, digest: 'd0', settings: base64('old') }, ['token', 'start'], 'away'],
    [{ ...member, settings: base64('old') }, ['service', 'token', 'start'], 'unknown'],
  ]

  it.each(cases)('for a server in the state %j are %j', (found, steps, presence = 'unknown') => {
    expect(stepsToJoin(survey(found), { ...desired, presence })).toEqual(steps)
  })

  it("write the coordinators, node name and labels to the agent's settings", () => {
    const settings = { servers: ['a:1', 'b:2'], node: 'n1', labels: { 'example.com/rack': 'a' } }
    expect(renderSettings(settings)).toBe(
      'KEELSON_SERVER=a:1,b:2\n' +
        'OPTIONS=--node n1 --join-token-file /etc/keelson/join-token --label example.com/rack=a\n',
    )
  })
})

describe('an agent log line', () => {
  it.each([
    ['{"level":"warn","msg":"not joined","err":{"message":"no route"}}', 'not joined: no route'],
    ['{"msg":"serving"}', 'serving'],
    ['Started Keelson agent.', 'Started Keelson agent.'],
  ])('%s is shown as "%s"', (line, text) => {
    expect(logText(line)).toBe(text)
  })
})
