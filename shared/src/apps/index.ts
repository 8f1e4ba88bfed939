/**
 * Managed apps as data: one YAML file says which fields an app has, which objects it becomes, when
 * it is ready, and what its users may see. The format is in
 * docs/how-to/kubernetes/apps.md.
 */
export * from './annotations.ts'
export * from './app.ts'
export { type Definition, type Judge, judgeBy } from './definitions.ts'
export { isMap, type Scope } from './expressions.ts'
export { merged } from './functions.ts'
export { type DataFile, type Mistake, type Path, readData } from './mistakes.ts'
export { amountOf } from './quantity.ts'
export { type AppSchema, idleFields, unknownFields } from './schema.ts'
export { createTemplates, type Render } from './template.ts'
