import { describe, expect, it } from 'vitest'
import { etcdRestartProblems, membershipProblems, serverProblems } from './checks.ts'
import type { EtcdMember } from './etcd-members.ts'
import { type InspectedServer, inspectServer, type ServerState } from './inspect.ts'
import { whyNotRemove } from './removal.ts'
import { releaseDropIn } from './upgrade.ts'

const host = { run: async (): Promise<string> => '', close: (): void => undefined }
const BLANK = await inspectServer(host)

function blank(number: number, state: Partial<ServerState> = {}): InspectedServer {
  return {
    name: `n${number}`,
    address: `10.0.0.${number}`,
    host,
    role: 'coordinator',
    state: { ...BLANK, ...state },
  }
}

function member(number: number, state: Partial<ServerState> = {}): InspectedServer {
  return blank(number, {
    clusterId: 'c1',
    isManaged: true,
    authorities: ['ca'],
    memberName: `n${number}`,
    memberAddress: `10.0.0.${number}`,
    hasEtcdData: true,
    isCoordinatorRunning: true,
    ...state,
  })
}

function voter(number: number): EtcdMember {
  return { id: `${number}`, name: `n${number}`, address: `10.0.0.${number}`, isLearner: false }
}

describe('the checks before setting up the control plane', () => {
  it.each<[string, InspectedServer[]]>([
    ['different cluster', [member(1), member(2, { authorities: ['other'] })]],
    ['no server has its etcd data', [member(1, { hasEtcdData: false }), blank(2)]],
    ['set up by hand', [blank(1), blank(2, { clusterId: 'c2' })]],
    ['etcd.service is running', [blank(1, { hasOtherEtcd: true })]],
    ['must keep that name', [member(1, { memberAddress: '10.9.9.9' })]],
    [
      '3.4 cannot join',
      [member(1, { runningEtcdMinorVersion: 5 }), blank(2, { etcdMinorVersion: 4 })],
    ],
    ['change its role', [member(1, { isWitness: true })]],
    ['recovery was interrupted', [member(1, { isRecovering: true })]],
    ['name or address of n1', [blank(1), { ...blank(2), name: 'n1' }]],
    ['not a valid node name', [{ ...blank(1), name: 'n1; reboot' }]],
  ])('refuse unsuitable servers with the message "%s"', (text, servers) => {
    expect(serverProblems(servers)).toMatchObject([{ text: expect.stringContaining(text) }])
  })

  it('accept the certificates and the etcd learner that an interrupted setup left behind', () => {
    const servers = [member(1), blank(2, { isManaged: true, authorities: ['earlier'] })]
    expect(serverProblems(servers)).toEqual([])
    expect(membershipProblems(servers, [voter(1), { ...voter(2), isLearner: true }])).toEqual([])
  })

  it("fail if an etcd voter's server was wiped, or if a member is added while an existing voter is left out of the setup", () => {
    const voters = [1, 2].map(voter)
    expect(membershipProblems([blank(1), member(2)], voters)[0]?.text).toContain('replace n1')
    expect(membershipProblems([member(1), blank(3)], voters)[0]?.text).toContain('must take part')
    expect(membershipProblems([member(1)], voters)).toEqual([])
  })
})

it.each([
  { running: 4, other: 4, installed: 4, refused: false },
  { running: 4, other: 5, installed: 5, refused: false },
  { running: 5, other: 4, installed: 4, refused: false },
  { running: 4, other: 4, installed: 6, refused: true },
  { running: 5, other: 4, installed: 6, refused: true },
  { running: 5, other: 5, installed: 4, refused: true },
])(
  'an etcd restart is refused if it would skip a minor version or downgrade the cluster: %o',
  ({ installed, other, refused, running }) => {
    const members = [
      member(1, {
        runningEtcdMinorVersion: running,
        etcdMinorVersion: installed,
        isEtcdOutdated: true,
      }),
      member(2, { runningEtcdMinorVersion: other, etcdMinorVersion: other }),
    ]

    expect(etcdRestartProblems(members).map(({ server }) => server)).toEqual(refused ? ['n1'] : [])
  },
)

describe('removing a control plane member', () => {
  it('is allowed if and only if a majority of the remaining etcd voters is healthy', () => {
    for (let size = 1; size <= 7; size++) {
      for (let up = Math.floor(size / 2) + 1; up <= size; up++) {
        const numbers = Array.from({ length: size }, (_, index) => index + 1)
        const etcd = {
          members: numbers.map(voter),
          healthy: numbers.slice(0, up).map((one) => member(one)),
        }

        const allowed = numbers.filter((one) => whyNotRemove(etcd, `10.0.0.${one}`) === undefined)
        expect(allowed).toEqual(numbers.filter((one) => 2 * (one <= up ? up - 1 : up) > size - 1))
      }
    }
  })

  it('is refused if only a witness, which runs no coordinator, would remain', () => {
    const healthy = [member(1), member(2, { isCoordinatorRunning: false })]
    expect(whyNotRemove({ members: [1, 2].map(voter), healthy }, '10.0.0.1')).toContain(
      'no other coordinator',
    )
  })
})

describe('the systemd drop-in that upgrades a manually installed coordinator', () => {
  const unit =
    '[Service]\r\nExecStart=/opt/keelson/keelson-coordinator run \\\r\n  --data /d $OPTIONS\r\n#ExecStart=/bin/false\r\n'

  it('keeps the flags of the original ExecStart, and stays the same in a second upgrade', () => {
    const dropIn = releaseDropIn(unit)
    expect(dropIn).toContain(
      '\nExecStart=/opt/keelson-coordinator/current/keelson-coordinator run --data /d $OPTIONS\n',
    )
    expect(releaseDropIn(unit + dropIn)).toBe(dropIn)
  })

  it('is not written if the unit starts the coordinator through a wrapper such as podman', () => {
    expect(
      releaseDropIn(`${unit}ExecStart=\nExecStart=/usr/bin/podman run keelson-coordinator run\n`),
    ).toBeUndefined()
  })
})
