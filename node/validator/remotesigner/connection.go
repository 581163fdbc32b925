package remotesigner

import (
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/libs/protoio"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/conn"
	cmtprivval "github.com/cometbft/cometbft/proto/tendermint/privval"
)

const (
	// handshakeTimeout limits dialling and the handshake.
	handshakeTimeout = 3 * time.Second
	// maxMessageBytes is the size limit for a message. It fits the largest messages, which are card-signing
	// requests and error responses.
	maxMessageBytes = 64 << 10
)

// connection is an authenticated connection between a node and a signer.
type connection struct {
	*conn.SecretConnection
	other p2p.ID
	read  protoio.Reader
	write protoio.Writer
}

// handshake encrypts and authenticates a new connection. It closes c on failure.
func handshake(c net.Conn, key crypto.PrivKey) (*connection, error) {
	var secret *conn.SecretConnection
	err := c.SetDeadline(time.Now().Add(handshakeTimeout))
	if err == nil {
		secret, err = conn.MakeSecretConnection(c, key)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("handshake: %w", err), c.Close())
	}
	return &connection{
		SecretConnection: secret, other: p2p.PubKeyToID(secret.RemotePubKey()),
		read: protoio.NewDelimitedReader(secret, maxMessageBytes), write: protoio.NewDelimitedWriter(secret),
	}, nil
}

// signer describes the remote signer. It omits the port, so that repeated errors compare equal.
func (c *connection) signer() string {
	host, _, _ := net.SplitHostPort(c.RemoteAddr().String()) // a TCP address always has a port
	return fmt.Sprintf("the signer %s at %s", c.other, host)
}

// receive reads one message.
func (c *connection) receive(timeout time.Duration) (m cmtprivval.Message, err error) {
	if err := c.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return m, err
	}
	_, err = c.read.ReadMsg(&m)
	return m, err
}

func (c *connection) send(m cmtprivval.Message, timeout time.Duration) error {
	if err := c.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	_, err := c.write.WriteMsg(&m)
	return err
}

// ask sends a request and reads the response. The timeout applies separately to the write and to the read.
func (c *connection) ask(m cmtprivval.Message, timeout time.Duration) (cmtprivval.Message, error) {
	if err := c.send(m, timeout); err != nil {
		return m, err
	}
	return c.receive(timeout)
}
