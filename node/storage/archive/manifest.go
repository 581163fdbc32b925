package archive

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/jsonfile"
)

// maxValueBytes limits each range and each other field of a manifest. The number of ranges has no limit, because it grows
// with the chain. A valid range takes about 100 bytes of memory, and reading ends at the first invalid one.
const maxValueBytes = 1 << 20

var errNotManifest = errors.New("it is not an archive manifest")

// readManifest reads the manifest in dir, and calls `progress` for each value.
func readManifest(dir string, progress func()) (*Archive, error) {
	path := filepath.Join(dir, manifestName)
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w in %s: it has no %s", ErrNone, dir, manifestName)
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	m, err := parseManifest(file, progress)
	if failed, is := errors.AsType[*fs.PathError](err); is { // an I/O error does not imply corrupt content
		return nil, failed
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return &Archive{Manifest: *m, Dir: dir}, nil
}

func parseManifest(from io.Reader, progress func()) (*Manifest, error) {
	input := &io.LimitedReader{R: bufio.NewReaderSize(from, 64<<10), N: maxValueBytes}
	d := manifestDecoder{json: json.NewDecoder(input), input: input, progress: progress}
	switch err := d.object(); {
	case d.Format > Format:
		return nil, fmt.Errorf("the archive has format %d, but this release supports format %d: use a newer tally", d.Format, Format)
	case err != nil:
		return nil, err
	case d.Format < 1 || d.Genesis == (crypto.Hash{}):
		return nil, errNotManifest
	}
	return &d.Manifest, nil
}

// manifestDecoder decodes a manifest one value at a time. It ignores unknown fields.
type manifestDecoder struct {
	Manifest
	json     *json.Decoder
	input    *io.LimitedReader
	progress func()
}

func (d *manifestDecoder) object() error {
	if start, err := d.json.Token(); err != nil {
		return d.corrupt(err)
	} else if start != json.Delim('{') {
		return errNotManifest
	}
	for d.more() {
		name, err := d.json.Token()
		if err != nil {
			return d.corrupt(err)
		}
		if err := d.field(strings.ToLower(fmt.Sprint(name))); err != nil {
			return err
		}
	}
	if _, err := d.json.Token(); err != nil {
		return d.corrupt(err)
	}
	if _, err := d.json.Token(); err != io.EOF {
		return d.corrupt(errors.New("unexpected data after the end"))
	}
	return nil
}

func (d *manifestDecoder) field(name string) error {
	if name == "ranges" {
		return d.ranges()
	}
	var text json.RawMessage
	err := d.json.Decode(&text)
	fields := map[string]any{"format": &d.Format, "network": &d.Network, "genesis": &d.Genesis}
	if err == nil && fields[name] != nil {
		err = jsonfile.Unmarshal(text, fields[name])
	}
	return d.corrupt(err)
}

func (d *manifestDecoder) ranges() error {
	if start, err := d.json.Token(); err != nil || start == nil {
		return d.corrupt(err)
	} else if start != json.Delim('[') {
		return errNotManifest
	}
	for d.more() {
		var r Range
		if err := d.json.Decode(&r); err != nil {
			return d.corrupt(err)
		}
		if !r.validHeights() || r.Bytes < 1 {
			return fmt.Errorf("it lists an invalid range: blocks %d to %d in %d bytes", r.First, r.Last, r.Bytes)
		}
		if len(d.Ranges) > 0 && r.First != d.Last()+1 {
			return fmt.Errorf("block %d is followed by block %d: ranges are missing", d.Last(), r.First)
		}
		d.Ranges = append(d.Ranges, r)
	}
	_, err := d.json.Token()
	return d.corrupt(err)
}

// more reports whether the current object or array has another value, and renews the read limit for that value.
func (d *manifestDecoder) more() bool {
	d.progress()
	d.input.N = maxValueBytes
	return d.json.More()
}

// corrupt adds the position and the remedy to a decoding error. It returns nil if err is nil.
func (d *manifestDecoder) corrupt(err error) error {
	if err == nil {
		return nil
	}
	if d.input.N == 0 {
		err = fmt.Errorf("a value is larger than the limit of %d bytes", maxValueBytes)
	} else if located, is := errors.AsType[*jsonfile.Error](err); is {
		err = located.Err // its line number counts from the start of the value
	} else if wrong, is := errors.AsType[*json.UnmarshalTypeError](err); is {
		err = fmt.Errorf("unexpected %s in a range", wrong.Value)
	}
	return fmt.Errorf("it is truncated or corrupt (near byte %d: %w): copy it again, "+
		"or move it away to use the block files without a manifest", d.json.InputOffset(), err)
}

// encode writes m with one range per line.
func (m *Manifest) encode(to io.Writer) error {
	const end = "]}"
	head, err := json.Marshal(Manifest{m.Format, m.Network, m.Genesis, []Range{}})
	if err != nil {
		return err
	}
	out := bufio.NewWriterSize(to, 64<<10) // Flush reports the first failed write
	_, _ = out.Write(bytes.TrimSuffix(head, []byte(end)))
	separator := "\n"
	for i := range m.Ranges {
		line, err := json.Marshal(&m.Ranges[i])
		if err != nil {
			return err
		}
		_, _ = out.WriteString(separator)
		_, _ = out.Write(line)
		separator = ",\n"
	}
	_, _ = out.WriteString(end + "\n")
	return out.Flush()
}
