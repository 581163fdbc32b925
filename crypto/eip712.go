package crypto

import "encoding/binary"

// This file contains the building blocks of EIP-712, "Typed structured data hashing and
// signing". It uses no reflection or run-time schema. To define a structured type,
// write its type string as a constant, encode each member to 32 bytes with an Encode
// function, in the order of the type string, and hash the results with StructHash.
//
//	typeHash    = keccak256(encodeType)
//	hashStruct  = keccak256(typeHash ‖ encoded members)
//	digest      = keccak256(0x19 ‖ 0x01 ‖ domainSeparator ‖ hashStruct)

// domainType is the type of the signing domain, with the four members that
// this ledger uses.
const domainType = "EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)"

var domainTypeHash = TypeHash(domainType)

// TypeHash returns the hash of a structured type's type string, such as "Mail(Person
// from,Person to,string contents)Person(string name,address wallet)". The string lists
// the type itself, then the types it refers to, sorted by name.
func TypeHash(encodedType string) Hash { return Keccak256([]byte(encodedType)) }

// StructHash returns hashStruct: the hash of the type hash and the encoded members, in the order of the type
// string. A member that is itself a structured type is encoded as its own StructHash. A call costs one Keccak
// permutation per 136 bytes.
func StructHash(typeHash Hash, members ...[32]byte) Hash {
	encoded := make([]byte, 0, HashSize*(1+len(members)))
	encoded = append(encoded, typeHash[:]...)
	for i := range members {
		encoded = append(encoded, members[i][:]...)
	}
	return Keccak256(encoded)
}

// EncodeUint encodes v as a struct member of an unsigned integer type. All widths have the same encoding.
func EncodeUint(v uint64) [32]byte {
	var word [32]byte
	binary.BigEndian.PutUint64(word[24:], v)
	return word
}

// EncodeBool encodes an EIP-712 struct member of type bool.
func EncodeBool(v bool) [32]byte {
	if v {
		return EncodeUint(1)
	}
	return [32]byte{}
}

// EncodeAddress encodes an EIP-712 struct member of type address.
func EncodeAddress(a Address) [32]byte {
	var word [32]byte
	copy(word[len(word)-AddressSize:], a[:])
	return word
}

// EncodeBytes32 encodes a struct member of type bytes32 by returning it unchanged. A big-endian uint256 is
// encoded in the same way.
func EncodeBytes32(v [32]byte) [32]byte { return v }

// EncodeString encodes an EIP-712 struct member of type string as the hash of its UTF-8 bytes.
func EncodeString(s string) [32]byte {
	if s == "" { // the usual case for memos and references
		return emptyHash
	}
	return Keccak256([]byte(s))
}

var emptyHash = Keccak256()

// EncodeBytes encodes an EIP-712 struct member of type bytes as the hash of its content.
func EncodeBytes(b []byte) [32]byte { return Keccak256(b) }

// EncodeArray encodes an array-valued struct member as the hash of its concatenated encoded elements. It costs
// one Keccak permutation per 136 bytes.
func EncodeArray(elements ...[32]byte) [32]byte {
	encoded := make([]byte, 0, HashSize*len(elements))
	for i := range elements {
		encoded = append(encoded, elements[i][:]...)
	}
	return Keccak256(encoded)
}

// DomainSeparator returns the hash of the signing domain, which binds every digest to
// one application and one network. Compute it once per network.
func DomainSeparator(name, version string, chainID uint64, verifyingContract Address) Hash {
	return StructHash(domainTypeHash,
		EncodeString(name),
		EncodeString(version),
		EncodeUint(chainID),
		EncodeAddress(verifyingContract),
	)
}

// TypedDataDigest returns the digest that a wallet signs for the structure with hash
// structHash in the given domain.
func TypedDataDigest(domainSeparator, structHash Hash) Hash {
	return Keccak256([]byte{0x19, 0x01}, domainSeparator[:], structHash[:])
}
