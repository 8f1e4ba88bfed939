/** What managed apps become, held to the definitions that operators publish. */
import { createCrdValidator, type Definition } from '@keelson/shared/apps'
import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { everything } from './orders.ts'
import { lacksCrds, readCrds } from './published-kinds.ts'

const GROUPS = [
  'barmancloud.cnpg.io',
  'bootstrap.cluster.x-k8s.io',
  'cert-manager.io',
  'clickhouse.altinity.com',
  'clickhouse-keeper.altinity.com',
  'cluster.x-k8s.io',
  'kustomize.toolkit.fluxcd.io',
  'postgresql.cnpg.io',
  'source.toolkit.fluxcd.io',
]

const made = everything()

it.for(GROUPS)('generates objects that are valid for the CRDs of %s', (group, { skip }) => {
  skip(lacksCrds('a schema check', group))

  // Parsing the CRDs of unused kinds would take most of the time.
  const kinds = new Set(made.map(({ object }) => object.kind))
  const definitions = readCrds(group)
    .filter((text) => kinds.has(/^ {4}kind: (\w+)$/m.exec(text)?.[1] ?? ''))
    .map((text) => parse(text) as Definition)

  const known = definitions.flatMap(({ spec: { group, names, versions } }) =>
    versions.map(({ name }) => `${group}/${name} ${names.kind}`),
  )

  const judged = made.filter(({ object }) => known.includes(`${object.apiVersion} ${object.kind}`))
  expect(judged.length).toBeGreaterThan(0)

  const judge = createCrdValidator(definitions)
  const problems = judged.flatMap(({ by, object }) =>
    judge(object).map((problem) => `${by}: ${object.kind} ${problem}`),
  )

  expect(problems).toEqual([])

  // A judge that takes everything would be no judge.
  const { object } = judged[0]!
  expect(judge({ ...object, spec: { ...(object.spec as object), speling: 1 } })).toEqual([
    expect.stringContaining('spec.speling: is not known'),
  ])
})
