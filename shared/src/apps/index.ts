/**
 * Loads and renders managed app definitions. One YAML file declares an app's fields, Kubernetes
 * objects, readiness and what its users may see. The format is in docs/how-to/kubernetes/apps.md.
 */
export * from './annotations.ts'
export * from './app.ts'
export { BARMAN_IMAGE } from './barman.ts'
export { createCrdValidator, type Definition } from './crd-validation.ts'
export { TENANT_ADMIN_ACCOUNT } from './credentials-role.ts'
export type { Scope } from './expressions.ts'
export { deepMergeMaps } from './functions.ts'
export * from './quantity.ts'
export { type AppSchema, findIgnoredFields, unknownFields } from './schema.ts'
export { createTemplates, type RenderTemplate } from './template.ts'
export { parseYamlFile, type YamlDiagnostic, type YamlPath } from './yaml-diagnostics.ts'
