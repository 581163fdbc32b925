// Package guide has only tests. They run the commands of the guides in docs/, as a reader would,
// and need the long build tag.
package guide
