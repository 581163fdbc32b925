package program

// ManualHelp is the paragraph of a program's help that says where to find the pages that its messages cite.
const ManualHelp = "The manual starts at docs/README.md. That path is in the source tree and in each release archive. " +
	"The packages and the image have it under /usr/share/doc/tallystick."
