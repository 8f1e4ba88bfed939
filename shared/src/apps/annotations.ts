/**
 * Defines the annotations with which an app definition controls how a Kubernetes object is updated,
 * and how it affects the app's readiness.
 */

/** With the value "replace", the object is recreated when a change hits an immutable field. */
export const UPDATE_POLICY = 'apps.keelson.io/update'
/** The type of a condition that must be true on the object before the app is ready. */
export const WAIT_FOR = 'apps.keelson.io/wait-for'
/** With the value "true", the app is ready without the object, and its kind may be missing. */
export const IS_OPTIONAL = 'apps.keelson.io/optional'
/** With the value "true", the object gets no owner reference, because an operator sets its own. */
export const IS_ADOPTED = 'apps.keelson.io/adopted'
