//! The tree against the reference vectors of Certificate Transparency (RFC 6962, RFC 9162).

use okno_proof::{
    Hash, Leaf, Time,
    tree::{Tree, includes, leaf_hash},
};

const LEAVES: [&str; 8] =
    ["", "00", "10", "2021", "3031", "40414243", "5051525354555657", "606162636465666768696a6b6c6d6e6f"];

/// The roots of the trees of the first 0 to 8 leaves.
const ROOTS: [&str; 9] = [
    "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
    "6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d",
    "fac54203e7cc696cf0dfcb42c92a1d9dbaf70ad9e621f4bd8d98662f00e3c125",
    "aeb6bcfe274b70a14fb067a5e5578264db0fa9b51af5e0ba159158f329e06e77",
    "d37ee418976dd95753c1c73862b9398fa2a2cf9b4ff0fdfe8b30cd95209614b7",
    "4e3bbb1f7b478dcfe71fb631631519a3bca12c9aefca1612bfce4c13a86264d4",
    "76e67dadbcdf1e10e1b74ddc608abd2f98dfb16fbce75277b5232a127f2087ef",
    "ddb89be403809e325750d3d263cd78929c2942b7942a34b77e122c9594a74c8c",
    "5dc9da79a70659a9ad559cb701ded9a2ab9d823aad2f4960cfe370eff4604328",
];

fn reference(size: usize) -> Tree {
    Tree::new(LEAVES[..size].iter().map(|leaf| leaf_hash(&hex::decode(leaf).expect("hex"))).collect())
}

#[test]
fn roots_match_the_reference_vectors() {
    for (size, root) in ROOTS.iter().enumerate() {
        assert_eq!(reference(size).root().to_string(), *root, "{size} leaves");
    }
}

#[test]
fn paths_match_the_reference_vectors() {
    let vectors: [(usize, usize, &[&str]); 5] = [
        (0, 1, &[]),
        (
            0,
            8,
            &[
                "96a296d224f285c67bee93c30f8a309157f0daa35dc5b87e410b78630a09cfc7",
                "5f083f0a1a33ca076a95279832580db3e0ef4584bdff1f54c8a360f50de3031e",
                "6b47aaf29ee3c2af9af889bc1fb9254dabd31177f16232dd6aab035ca39bf6e4",
            ],
        ),
        (
            5,
            8,
            &[
                "bc1a0643b12e4d2d7c77918f44e0f4f79a838b6cf9ec5b5c283e1f4d88599e6b",
                "ca854ea128ed050b41b35ffc1b87b8eb2bde461e9e3b5596ece6b9d5975a0ae0",
                ROOTS[4],
            ],
        ),
        (2, 3, &[ROOTS[2]]),
        (
            1,
            5,
            &[
                ROOTS[1],
                "5f083f0a1a33ca076a95279832580db3e0ef4584bdff1f54c8a360f50de3031e",
                "bc1a0643b12e4d2d7c77918f44e0f4f79a838b6cf9ec5b5c283e1f4d88599e6b",
            ],
        ),
    ];
    for (position, size, expected) in vectors {
        let path = reference(size).path(position).unwrap();
        assert_eq!(path.iter().map(Hash::to_string).collect::<Vec<_>>(), expected, "{position} of {size}");
    }
}

#[test]
fn a_path_proves_one_leaf_at_one_position() {
    for size in 1..=35_u64 {
        let leaves: Vec<Hash> = (0..size).map(|n| leaf_hash(&n.to_be_bytes())).collect();
        let tree = Tree::new(leaves.clone());
        let root = tree.root();
        assert_eq!(tree.path(leaves.len()), None);
        for (position, leaf) in leaves.iter().enumerate() {
            let (path, at) = (tree.path(position).unwrap(), position as u64);
            for claimed in 0..=size {
                assert_eq!(includes(&root, size, claimed, leaf, &path), claimed == at, "{claimed} of {size}");
            }
            assert!(!includes(&root, size, at, &leaf_hash(b"other"), &path));
            assert!(!includes(&root, size, at, leaf, &[&path[..], &[root]].concat()));
            assert!(path.is_empty() || !includes(&root, size, at, leaf, &path[..path.len() - 1]));
        }
    }
}

/// Every checkpoint ever signed depends on these bytes.
#[test]
fn the_bytes_of_a_leaf_are_frozen() {
    let leaf = Leaf {
        index: 9,
        previous: Some(7),
        time: Time(1_000),
        recorded: Time(1_001),
        entity: "case/1".into(),
        principal: "a/b".into(),
        workstation: String::new(),
        events_sha256: Hash([0xaa; 32]),
        chain: Hash([0xbb; 32]),
    };
    let fields = [
        "0000000000000009",
        "0000000000000007",
        "00000000000003e8",
        "00000000000003e9",
        "0000000000000006636173652f31",
        "0000000000000003612f62",
        "0000000000000000",
        &"aa".repeat(32),
        &"bb".repeat(32),
    ];
    assert_eq!(hex::encode(leaf.bytes()), fields.concat());
    assert_eq!(Leaf { previous: None, ..leaf }.bytes()[8..16], [0xff; 8]);
}
