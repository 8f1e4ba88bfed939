/** Tests the planner of `cluster init`, its answers file and its saved context. */
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { readContextFile, saveCredentials } from '../../context/index.ts'
import { noPaint } from '../../output/index.ts'
import { createTestTerminal } from '../../testing/index.ts'
import { createReport, problemLines } from '../host/index.ts'
import { type Answers, withAnswersFile } from './answers.ts'
import { NO_ANSWERS, surveyedServer } from './fixture.ts'
import { rangesOutside } from './ipv4.ts'
import { type InitPlan, planInit } from './plan.ts'
import { planDrbd } from './plan-drbd.ts'
import { wipesDisks } from './plan-server.ts'
import { describePlan } from './plan-view.ts'
import type { SurveyedServer } from './survey.ts'

const fresh = (count: number): SurveyedServer[] =>
  Array.from({ length: count }, (_, index) => surveyedServer(index + 1))

function plan(
  servers: readonly SurveyedServer[],
  answers: Partial<Answers> = {},
): InitPlan & { failures: string; roles: string } {
  const report = createReport()
  const result = planInit(servers, { ...NO_ANSWERS, ...answers }, report)
  planDrbd(result.servers, { ...NO_ANSWERS, ...answers }, report)
  const roles = result.servers.map((one) => one.plan.role).join(' ')
  return { ...result, roles, failures: problemLines(report.problems, 'fails').join('\n') }
}

/** The servers as a later run finds them. */
function after(
  { cluster, drbd, servers }: InitPlan,
  isComplete: boolean,
  clusterId = 'ours',
): SurveyedServer[] {
  const completedCluster = isComplete ? cluster : undefined
  return servers.map((one) => ({
    ...one,
    survey: {
      ...one.survey,
      controlPlane: { ...one.survey.controlPlane, clusterId, isManaged: one.plan.role !== 'node' },
      record: { server: one.plan, drbd: drbd!, isComplete, cluster, completedCluster },
    },
  }))
}

it('with --adopt-pools, formats only the disks that are named for a server', () => {
  const { failures, servers } = plan(fresh(2), { adoptPools: true, disks: ['n2:blank'] })
  expect(failures).toBe('')
  expect(servers.map((one) => [one.plan.adoptsPools, one.plan.disks.length > 0])).toEqual([
    [true, false],
    [undefined, true],
  ])
})

describe('encryption in transit', () => {
  const shown = (result: InitPlan): string => describePlan(result, [], noPaint)

  it('is on for a new cluster, whose plan says how to turn it off', () => {
    expect(plan(fresh(3)).cluster.transitEncryption).toBe('on')
    expect(shown(plan(fresh(3)))).toMatch(/dedicated network, --transit-encryption off/)
  })

  it.each([
    [1500, 'on', 0],
    [1450, 'on', 1318],
    [1450, 'off', 1392],
  ] as const)('on links of %i bytes, %s gives the MTU %i', (mtu, transitEncryption, mtuBytes) => {
    const addresses = [{ local: '192.0.2.1', prefixlen: 24, scope: 'global' }]
    const links = `links\t${JSON.stringify([{ ifname: 'eno1', mtu, addr_info: addresses }])}`
    const { cluster, failures } = plan([surveyedServer(1, links)], { transitEncryption })
    expect([cluster.mtuBytes, failures]).toEqual([mtuBytes, ''])
  })

  it('keeps the choice of an interrupted setup, which can still be changed', () => {
    const servers = after(plan(fresh(3), { transitEncryption: 'off' }), false)
    expect(plan(servers).cluster.transitEncryption).toBe('off')
    expect(plan(servers, { transitEncryption: 'on' }).cluster.transitEncryption).toBe('on')
  })

  it('is left alone in a finished cluster, also one of an earlier release', () => {
    const first = plan(fresh(3))
    const { transitEncryption: _, ...cluster } = first.cluster
    const servers = after({ ...first, cluster }, true)
    expect(plan(servers).isComplete).toBe(true)
    expect(shown(plan(servers))).toMatch(/Encryption:? +unchanged/)
    expect(plan(servers, { transitEncryption: 'on' }).failures).toContain('cluster settings set')
  })
})

describe('the setup plan for a new cluster', () => {
  it.each([
    [1, undefined, 'coordinator', 1],
    [2, undefined, 'coordinator node', 2],
    [3, 'ssh://root@n3', 'coordinator coordinator witness', 2],
    [4, undefined, 'coordinator coordinator coordinator node', 3],
  ])('gives %i servers (witness: %s) the roles "%s"', (count, witness, roles, replicas) => {
    expect(plan(fresh(count), { witness })).toMatchObject({
      failures: '',
      roles,
      cluster: { replicas },
    })
  })

  it('uses only blank, non-removable disks by default, and uses no disks on a witness server', () => {
    const { servers } = plan(fresh(3), { witness: 'ssh://root@n3' })
    const stable = ['/dev/disk/by-id/ata-B']
    expect(servers.map((one) => one.plan.disks)).toEqual([stable, stable, []])
  })

  it('wipes a disk only if the user names the disk in the current run, not when an earlier plan is resumed', () => {
    const answers = { ...NO_ANSWERS, disks: ['n1:sdc'], wipe: true }
    const first = plan(fresh(1), answers)
    expect(describePlan(first, [], noPaint)).toContain('DESTROYS unrecognized data')
    expect(wipesDisks(first.servers[0]!, answers)).toBe(true)
    expect(wipesDisks(plan(after(first, false)).servers[0]!, NO_ANSWERS)).toBe(false)
  })

  it('refuses a disk that two servers share, and refuses etcd members that run different Debian releases', () => {
    const lun = 'disk\tsdf blank 0 sas naa.6001'
    const { failures } = plan([
      surveyedServer(1, lun),
      surveyedServer(2, lun),
      surveyedServer(3, 'release\tdebian 13'),
    ])

    expect(failures).toMatch(/n2: sdf is the same disk as sdf on n1.*the same Debian release/s)
  })

  it('chooses a subnet that no existing route covers, and skips DNS resolvers that are local to the server', () => {
    const { cluster } = plan([surveyedServer(1, 'routes\t[{"dst":"10.0.0.0/8"}]')])
    expect(cluster).toMatchObject({ subnet: '172.29.0.0/22', dns: ['192.0.2.53'] })
  })

  it.each<[Partial<Answers>, string]>([
    [{ disks: ['sdc'] }, 'n1, n2, n3: sdc is not blank'],
    [{ disks: ['sda'], wipe: true }, 'sda is in use'],
    [{ disks: ['sde'], wipe: true }, 'sde has partitions'],
    [{ disks: ['sdz'] }, 'not a whole disk'],
    [{ disks: ['n1:sdb'] }, 'n2, n3: has no selected disk'],
    [{ disks: ['blank', 'n9:sdb'] }, 'names "n9"'],
    [{ disks: ['blank'], wipe: true }, 'every disk named'],
    [{ clusterNetwork: '198.51.100.0/24' }, 'no address in'],
    [{ subnet: '192.0.0.0/16' }, 'overlaps 192.0.2.0/24'],
    [{ uplink: 'eno1' }, 'pass --uplink-range'],
    [{ uplink: 'eno1', uplinkRange: '192.0.2.3-192.0.2.9' }, 'in use: 192.0.2.3'],
    [{ uplink: 'eno1', uplinkRange: '192.0.3.3-192.0.3.9' }, 'not inside 192.0.2.0/24'],
    [{ ipv6Range: '2001:db8:100::/48' }, 'IPv6 needs --ipv6-range, --uplink-ipv6-gateway and'],
  ])('is refused for the unusable setup options %j', (answers, failure) => {
    expect(plan(fresh(3), answers).failures).toContain(failure)
  })

  it('reports the problems of all servers together', () => {
    const clone = { ...surveyedServer(2, 'machine-id\t1'), name: 'n1' }
    const { failures } = plan([
      surveyedServer(1, 'drbd\t8.4.11'),
      clone,
      surveyedServer(3, 'cluster\ttheirs'),
    ])

    expect(failures).toMatch(
      /same name.*same machine ID.*n3: belongs to another cluster.*no quorum/s,
    )
  })

  it('accepts the management interface as the uplink only if the cluster has three coordinators', () => {
    const answers = { uplink: 'eno1', uplinkRange: '192.0.2.100-192.0.2.150' }
    expect(plan(fresh(1), answers).failures).toContain('needs three coordinators')
    expect(plan(fresh(3), answers)).toMatchObject({
      failures: '',
      cluster: { uplink: { gateway: '192.0.2.254/24' } },
    })
    expect(rangesOutside(answers.uplinkRange, '192.0.2.254/24')).toEqual([
      '192.0.2.1-192.0.2.99',
      '192.0.2.151-192.0.2.254',
    ])
  })
})

describe('running the cluster setup again', () => {
  it('can add IPv6 to a bridged uplink, and keeps the IPv6 settings in later runs', () => {
    const first = plan(fresh(3), { uplink: 'eno1', uplinkRange: '192.0.2.100-192.0.2.150' })
    const answers = { uplinkIpv6Gateway: '2001:db8::1/64', ipv6Range: '2001:db8:100::/48' }
    const second = plan(after(first, true), answers)
    const ipv6 = { gateway: answers.uplinkIpv6Gateway, range: answers.ipv6Range }
    expect(second).toMatchObject({ failures: '', cluster: { uplink: { ipv6 } } })

    expect(plan(after(second, true))).toMatchObject({ failures: '', cluster: second.cluster })
    expect(plan(after(second, true), { ipv6Range: '2001:db8:200::/48' }).failures).toContain(
      'already set up',
    )
  })

  it.each([false, true])(
    'produces the same plan when the servers are listed in another order (first run completed: %s)',
    (isComplete) => {
      const first = plan(fresh(4), { subnet: '10.9.0.0/24', poolDirectory: '/srv/pool' })
      const second = plan(after(first, isComplete).reverse())
      expect(second).toMatchObject({ failures: '', isComplete, cluster: first.cluster })
      expect(second.servers.map((one) => one.plan).reverse()).toEqual(
        first.servers.map((one) => one.plan),
      )
    },
  )

  it('succeeds without a server that left the cluster after the first setup completed', () => {
    const rest = after(plan(fresh(4)), true).slice(1)
    expect(plan(rest)).toMatchObject({
      failures: '',
      isComplete: true,
      roles: 'coordinator coordinator node',
    })
  })

  it('grows a single-server cluster to three coordinators and three replicas', () => {
    const grown = plan([surveyedServer(2), surveyedServer(3), ...after(plan(fresh(1)), true)])
    expect(grown).toMatchObject({
      failures: '',
      roles: 'coordinator coordinator coordinator',
      cluster: { replicas: 3 },
      previous: { replicas: 1 },
    })
  })

  it('is refused if a server is missing, was reinstalled or belongs to another cluster, or if different disks are requested', () => {
    const two = after(plan(fresh(3)), true).slice(0, 2)
    expect(plan([...two, surveyedServer(4)]).failures).toContain('belongs to a cluster with n3')
    expect(plan([...two, surveyedServer(3)]).failures).toContain('n3: has been reinstalled')

    const one = after(plan(fresh(1)), false)
    expect(plan([...one, ...after(plan([surveyedServer(2)]), true, 'theirs')]).failures).toContain(
      'n2: belongs to another cluster',
    )
    expect(plan(one, { disks: ['sdd'] }).failures).toContain('cluster reset')
  })
})

describe('a YAML file with setup answers', () => {
  async function read(text: string, given: Partial<Answers> = {}): Promise<Answers> {
    await using directory = await mkdtempDisposable(join(tmpdir(), 'keelson-answers-'))
    await writeFile(join(directory.path, 'a.yaml'), text)
    return await withAnswersFile(
      { ...NO_ANSWERS, ...given },
      'a.yaml',
      createTestTerminal({ directory: directory.path }),
    )
  }

  it('supplies the options that no flag sets, even if it has a BOM and CRLF line endings', async () => {
    const text =
      '\ufeffservers: [a, b]\r\ndrbd: 8.4\r\ndisks: blank\r\nssh-key: ~/k\r\nwipe: false\r\n'

    expect(await read(text, { disks: ['sdb'] })).toEqual({
      ...NO_ANSWERS,
      servers: ['a', 'b'],
      drbd: '8.4',
      disks: ['sdb'],
      sshKey: '/nonexistent/k',
    })
  })

  it.each([
    ['', 'must be a mapping'],
    ['disk: sdb', 'unknown key "disk"'],
    ['wipe: no', 'wipe: must be true or false'],
    ['uplink: [a, b]', 'a single value'],
    ['subnet: 10.0.0.0', 'prefix length'],
    ['disks: { n1: sdb }', '[node:]device'],
  ])('is refused if it has the invalid content "%s"', (text, message) =>
    expect(read(text)).rejects.toThrow(message),
  )
})

it("saves a new cluster's credentials under a new context name instead of overwriting another cluster's context", async () => {
  await using home = await mkdtempDisposable(join(tmpdir(), 'keelson-context-'))
  const terminal = createTestTerminal({
    env: { KEELSON_CONFIG: join(home.path, 'new/config.yaml') },
  })

  for (const token of ['a', 'b', 'b']) {
    await saveCredentials(terminal, { servers: ['n1:7443'], authorityPem: `CA ${token}\n`, token })
  }

  expect(await readContextFile(terminal)).toMatchObject({
    exposed: false,
    currentContext: 'default-2',
    contexts: [
      { name: 'default', token: 'a' },
      { name: 'default-2', token: 'b' },
    ],
  })
})
