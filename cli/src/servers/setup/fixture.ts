/** Test fixture: surveyed servers and empty answers. */

import { parseSurvey } from '../survey/fixture.ts'
import { type Answers, clusterFlags } from './answers.ts'
import { type SurveyedServer, setupSections } from './survey.ts'

/** The answers without any flag. */
export const NO_ANSWERS = {
  ...Object.fromEntries(Object.entries(clusterFlags).map(([name, flag]) => [name, flag.absent])),
  servers: [],
} as unknown as Answers

/** Earlier lines of the survey override later ones. */
export function surveyedServer(number: number, ...lines: string[]): SurveyedServer {
  const local = `192.0.2.${number}`
  const links = [
    { ifname: 'eno1', mtu: 1500, addr_info: [{ local, prefixlen: 24, scope: 'global' }] },
  ]

  const routes = [{ dst: 'default', dev: 'eno1', gateway: '192.0.2.254' }, { dst: '192.0.2.0/24' }]
  const text = [
    ...lines,
    `machine-id\t${number}`,
    'drbd\t9.3.0',
    'dns\t127.0.0.53',
    'dns\t192.0.2.53',
    `links\t${JSON.stringify(links)}`,
    `routes\t${JSON.stringify(routes)}`,
    'disk\tsda busy 0 sata',
    'disk\tsdb blank 0 sata',
    'disk\tsdc data 0 sata',
    'disk\tsdd blank 0 usb',
    'disk\tsde partitioned 0 sata',
    'disk-link\t../../sdb /dev/disk/by-id/ata-B',
  ].join('\n')

  const survey = parseSurvey(
    setupSections([], () => 0),
    text,
  )

  return {
    name: `n${number}`,
    ssh: `ssh://root@n${number}`,
    sshAddresses: [local],
    survey,
  }
}
