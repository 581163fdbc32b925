package node

// openIndex opens the receipt index, and records the blocks that it, a backup, an archive or a service has, but the chain lacks.
func (n *Node) openIndex() error {
	if err := n.data.OpenIndex(n.engine.Chain, n.Network()); err != nil {
		return err
	}
	if err := n.data.NoteLastCopy(n.engine.Chain); err != nil || n.options.BlockReaders == nil {
		return err
	}
	return n.options.BlockReaders.NoteLostBlocks(n.data, n.engine.Chain)
}
