/** What managed apps become, held to the definitions that operators publish. */
import { createCrdValidator } from '@keelson/shared/apps'
import { expect, it } from 'vitest'
import { everything } from './orders.ts'
import { OPERATORS, publishedDefinitions } from './published-kinds.ts'

const made = everything()

it.each(OPERATORS)('makes what %s takes', async (operator) => {
  const kinds = new Set(made.map(({ object }) => object.kind))
  const definitions = await publishedDefinitions(operator, kinds)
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
